// Queries on a sharded run: where each shard is, and the timeline of the failed one. This file is independent of the
// display.
import { KIND, ROLES, nodesOf } from "./file.js";
/** @import { Group, TraceFile } from "./file.js" */
/** @import { Moment, Run } from "./run.js" */

/**
 * A group's servers, and its shards by status.
 * @param {Run} run
 * @param {Group} group
 * @param {Moment} moment
 */
export function groupAt(run, group, moment) {
  const { time } = moment;
  const states = run.statesAt(moment);
  const servers = nodesOf(group).map((node) => ({ node, status: run.cluster.faultOf(node, moment) ?? ROLES[states[node].role] }));
  /** @type {Record<"serves" | "hasFrozen" | "waitsFor", number[]>} */
  const shards = { serves: [], hasFrozen: [], waitsFor: [] };
  /** @param {number | null} step */
  const isPast = (step) => step !== null && step <= time;
  for (const stay of run.stays) {
    if (stay.group !== group.letter || !isPast(stay.assigned_us) || isPast(stay.deleted_us)) continue;
    shards[isPast(stay.frozen_us) ? "hasFrozen" : isPast(stay.installed_us) ? "serves" : "waitsFor"].push(stay.shard);
  }
  Object.values(shards).forEach((list) => list.sort((one, other) => one - other));
  return { group, ...shards, servers };
}

/**
 * The shards whose status or locks the trace cannot tell.
 * @param {Run} run
 * @param {Moment} moment
 */
export const doubtsAt = (run, { event }) => (run.file.protocol?.doubts ?? []).filter(({ from, to }) => from <= event && event < (to ?? Infinity));

/**
 * The attempts that hold locks.
 * @param {Run} run
 * @param {Moment} moment
 */
export function attemptsInDoubt(run, { event }) {
  return (run.file.protocol?.attempts ?? []).flatMap(({ client, number, id, decision, locks: all }) => {
    const locks = all.filter(({ from, to }) => from <= event && event < (to ?? Infinity));
    return locks.length === 0 ? [] : { client, id: id || String(number), locks, isCommit: decision && decision[0] <= event ? decision[1] : undefined };
  });
}

/**
 * The group that contains both ends of an event's message, if any.
 * @param {Run} run
 * @param {number} event
 */
export function groupAround(run, event) {
  const group = run.groupOf(run.node[event]);
  return group === run.groupOf(run.other[event]) ? group : undefined;
}

/** The messages and operations that explain a failure of one shard. */
export class ShardStory {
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
