// The time axes of the diagram.
import { partitionPoint } from "../model/file.js";
/** @import { Run } from "../model/run.js" */

/** The minimum distance between two steps of a shard timeline, and its margin, in units of the evened-out scale. */
const STORY_STEP = 20_000;
const STORY_MARGIN = 100;

/** Maps times to screen positions; `gap` gives the width of the interval between two events. */
export class Scale {
  /**
   * @param {Run} run
   * @param {(length: number) => number} gap
   */
  constructor(run, gap) {
    this.run = run;
    this.places = new Float64Array(run.length);
    let last = 0;
    for (let event = 0; event < run.length; event++) {
      this.places[event] = last + gap(run.at[event] - (event === 0 ? 0 : run.at[event - 1]));
      last = this.places[event];
    }
    this.end = last + gap(run.end - (run.length === 0 ? 0 : run.at[run.length - 1])) || 1;
  }

  /**
   * The position of a time.
   * @param {number} time
   */
  place(time) {
    const event = this.run.lastBefore(time);
    return this.between(event, this.run.at, this.places, time, this.run.end, this.end);
  }

  /**
   * The time at a position.
   * @param {number} place
   */
  time(place) {
    const event = partitionPoint(this.places.length, (one) => this.places[one] <= place) - 1;
    return this.between(event, this.places, this.run.at, place, this.end, this.run.end);
  }

  /**
   * Interpolates a value from one list to the other, between two consecutive events.
   * @param {number} event
   * @param {ArrayLike<number>} from
   * @param {ArrayLike<number>} to
   * @param {number} value
   * @param {number} fromEnd
   * @param {number} toEnd
   */
  between(event, from, to, value, fromEnd, toEnd) {
    const [start, end] = [event < 0 ? 0 : from[event], event + 1 < from.length ? from[event + 1] : fromEnd];
    const [first, last] = [event < 0 ? 0 : to[event], event + 1 < to.length ? to[event + 1] : toEnd];
    return end > start ? first + ((value - start) / (end - start)) * (last - first) : first;
  }
}

/** A scale that spaces a timeline's steps evenly. It only stretches, so zooming still works everywhere. */
export class StoryScale {
  /**
   * @param {Scale} even
   * @param {number[]} moments
   */
  constructor(even, moments) {
    const places = [...new Set(moments.map((time) => even.place(time)))];
    const step = Math.max(STORY_STEP, ...places.slice(1).map((place, number) => place - places[number]));
    this.even = even;
    /** Corresponding points on the evened-out scale and on this one. */
    this.before = [places[0] - STORY_MARGIN, ...places, places[places.length - 1] + STORY_MARGIN];
    this.after = this.before.map((_, number) => places[0] + number * step);
    this.places = even.places.map((place) => carry(place, this.before, this.after));
    this.end = Math.max(carry(even.end, this.before, this.after), this.after[places.length + 1]);
    /** The range that contains the timeline. */
    this.span = [this.after[0] + step * 0.6, this.after[places.length + 1]];
  }

  /** @param {number} time */
  place(time) {
    return carry(this.even.place(time), this.before, this.after);
  }

  /** @param {number} place */
  time(place) {
    return this.even.time(carry(place, this.after, this.before));
  }
}

/**
 * Maps a value from one list of points to another by interpolation. Outside the lists, distances are preserved.
 * @param {number} value
 * @param {ArrayLike<number>} from
 * @param {ArrayLike<number>} to
 */
function carry(value, from, to) {
  const next = partitionPoint(from.length, (point) => from[point] <= value);
  const last = Math.max(next - 1, 0);
  const slope = next === 0 || next === from.length ? 1 : (to[next] - to[last]) / (from[next] - from[last]);
  return to[last] + (value - from[last]) * slope;
}
