// Queries on a sharded run: where each shard is, and the timeline of the failed one. This file is independent of the
// display.
"use strict";

/**
 * A group's shards at a given time, indexed by their status key in `words`.
 * @param {Run} run
 * @param {Group} group
 * @param {number} time
 */
function shardsAt(run, group, time) {
  /** @type {Record<"serves" | "hasFrozen" | "waitsFor", number[]>} */
  const shards = { serves: [], hasFrozen: [], waitsFor: [] };
  /** @param {number | null} step */
  const isPast = (step) => step !== null && step <= time;
  for (const stay of run.stays) {
    if (stay.group !== group.letter || !isPast(stay.assigned_us) || isPast(stay.deleted_us)) continue;
    shards[isPast(stay.frozen_us) ? "hasFrozen" : isPast(stay.installed_us) ? "serves" : "waitsFor"].push(stay.shard);
  }
  Object.values(shards).forEach((list) => list.sort((one, other) => one - other));
  return shards;
}

/**
 * The group that contains both ends of an event's message, if any.
 * @param {Run} run
 * @param {number} event
 */
function groupAround(run, event) {
  const group = run.groupOf(run.node[event]);
  return group === run.groupOf(run.other[event]) ? group : undefined;
}

/** The messages and operations that explain a failure of one shard. */
class ShardStory {
  /**
   * @param {Run} run
   * @param {NonNullable<TraceFile["shard_story"]>} story
   */
  constructor(run, { shard, messages, operations }) {
    this.shard = shard;
    this.messages = new Set(messages);
    this.operations = new Set(operations);
    const called = run.file.operations.filter((one) => this.operations.has(one.number)).map((one) => one.called);
    const events = [...messages, ...called, ...(run.verdict?.told ?? []).map(([event]) => event)];
    /** The nodes involved, and the last event other than printed output. */
    this.cast = new Set(events.flatMap((event) => [run.node[event], run.other[event]]));
    this.last = Math.max(...events.filter((event) => run.kind[event] !== KIND.NOTE), 0);
    const ended = new Set(run.ends.map((end) => run.sending[end]));
    /** Messages still in flight when the run ended, such as one that violated a rule. */
    this.unfinished = messages.filter((sent) => !ended.has(sent));
  }
}
