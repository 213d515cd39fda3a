// The playback clock. It slows down while messages are in flight: at a constant rate, either they would be too fast to
// see, or a timeout would take a minute.
"use strict";

/** At normal speed, the real milliseconds for a message, for a routine message, and for an idle virtual second. */
const PACE = { message: 900, routine: 260, idleSecond: 2500 };

/** A longer gap between frames, in milliseconds, means that the tab was hidden. */
const FRAME_MAX = 100;

const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

class Player {
  speed = 1;
  isPlaying = false;
  frame = 0;

  /**
   * @param {Run} run
   * @param {() => void} draw
   */
  constructor(run, draw) {
    this.run = run;
    this.draw = draw;
    this.moment = run.momentAt(0);
  }

  get time() {
    return this.moment.time;
  }

  /** @param {number} time */
  seek(time) {
    this.moment = this.run.momentAt(Math.round(Math.max(0, Math.min(time, this.run.end))));
    this.draw();
  }

  pause(time = this.time) {
    cancelAnimationFrame(this.frame);
    this.isPlaying = false;
    this.seek(time);
  }

  /**
   * Like `pause`, but tells apart the events and writes within one microsecond.
   * @param {Moment} moment
   */
  pauseAt(moment) {
    cancelAnimationFrame(this.frame);
    this.isPlaying = false;
    this.moment = moment;
    this.draw();
  }

  /** Plays up to `target`, the failure or the end of the run, and then calls `done`. */
  play(target = Infinity, done = () => {}) {
    cancelAnimationFrame(this.frame);
    this.isPlaying = true;
    let last = performance.now();
    const tick = () => {
      const now = performance.now();
      const time = this.timeAfter(Math.min(now - last, FRAME_MAX) * this.speed);
      last = now;
      const limit = Math.min(target, this.time < this.run.stop ? this.run.stop : this.run.end);
      if (time < limit) {
        this.frame = requestAnimationFrame(tick);
        this.seek(time);
      } else {
        this.pause(limit);
        done();
      }
    };
    tick();
  }

  /** @param {number} elapsed real milliseconds */
  timeAfter(elapsed) {
    const { messages, latency } = this.run.network;
    /** @param {number} time */
    const sentBy = (time) => partitionPoint(messages.length, (n) => messages[n].sent <= time);
    let { time } = this;
    for (let left = elapsed; left > 0; left--) {
      const moving = messages.slice(sentBy(time - latency), sentBy(time));
      const crossing = moving.every(isRoutine) ? PACE.routine : PACE.message;
      time += Math.min(left, 1) * (moving.length === 0 ? 1e6 / PACE.idleSecond : latency / crossing);
    }
    return Math.ceil(time);
  }
}
