// Queries on a sharded run: where each shard is, and the timeline of the failed one. This file is independent of the
// display.
"use strict";

/** The minimum distance between two steps of a shard timeline, and its margin, in units of the evened-out scale. */
const STORY_STEP = 20_000;
const STORY_MARGIN = 100;

/** A group's shards at a given time, indexed by their status key in `words`. */
function shardsAt(run, group, time) {
  const shards = { serves: [], hasFrozen: [], waitsFor: [] };
  const isPast = (step) => step !== null && step <= time;
  for (const stay of run.stays) {
    if (stay.group !== group.letter || !isPast(stay.assigned_us) || isPast(stay.deleted_us)) continue;
    shards[isPast(stay.frozen_us) ? "hasFrozen" : isPast(stay.installed_us) ? "serves" : "waitsFor"].push(stay.shard);
  }
  Object.values(shards).forEach((list) => list.sort((one, other) => one - other));
  return shards;
}

/** The group that contains both ends of an event's message, if any. */
function groupAround(run, event) {
  const group = run.groupOf(run.node[event]);
  return group === run.groupOf(run.other[event]) ? group : undefined;
}

/** The messages and operations that explain a failure of one shard. */
class ShardStory {
  constructor(run, { shard, messages, operations, moments_us: moments }) {
    Object.assign(this, { shard, messages: new Set(messages), operations: new Set(operations) });
    const called = run.file.operations.filter((one) => this.operations.has(one.number)).map((one) => one.called);
    const events = [...messages, ...called, ...run.file.verdict.told.map(([event]) => event)];
    /** The nodes involved, and the last event. */
    this.cast = new Set(events.flatMap((event) => [run.node[event], run.other[event]]));
    this.last = Math.max(...events, 0);
    const ended = new Set(run.ends.map((end) => run.sending[end]));
    /** Messages still in flight when the run ended, such as one that violated a rule. */
    this.unfinished = messages.filter((sent) => !ended.has(sent));
    this.scale = new StoryScale(run.evenScale, moments);
  }
}

/** A scale that spaces a timeline's steps evenly. It only stretches, so zooming still works everywhere. */
class StoryScale {
  constructor(even, moments) {
    const places = [...new Set(moments.map((time) => even.place(time)))];
    const step = Math.max(STORY_STEP, ...places.slice(1).map((place, number) => place - places[number]));
    this.even = even;
    /** Corresponding points on the evened-out scale and on this one. */
    this.before = [places[0] - STORY_MARGIN, ...places, places.at(-1) + STORY_MARGIN];
    this.after = this.before.map((_, number) => places[0] + number * step);
    this.places = even.places.map((place) => carry(place, this.before, this.after));
    this.end = Math.max(carry(even.end, this.before, this.after), this.after.at(-1));
    /** The range that contains the timeline. */
    this.span = [this.after[0] + step * 0.6, this.after.at(-1)];
  }

  place(time) {
    return carry(this.even.place(time), this.before, this.after);
  }

  time(place) {
    return this.even.time(carry(place, this.after, this.before));
  }
}

/** Maps a value from one list of points to another by interpolation. Outside the lists, distances are preserved. */
function carry(value, from, to) {
  const next = partitionPoint(from.length, (point) => from[point] <= value);
  const last = Math.max(next - 1, 0);
  const slope = next === 0 || next === from.length ? 1 : (to[next] - to[last]) / (from[next] - from[last]);
  return to[last] + (value - from[last]) * slope;
}
