// The playback clock. It slows down while messages are in flight: at a constant rate, either they would be too fast to
// see, or a timeout would take a minute.
import { partitionPoint } from "./model/file.js";
import { isRoutine } from "./model/network.js";
/** @import { Run } from "./model/run.js" */

/** At normal speed, the real milliseconds for a message, for a routine message, and for an idle virtual second. */
const PACE = { message: 900, routine: 260, idleSecond: 2500 };

/** A longer gap between frames, in milliseconds, means that the tab was hidden. */
const FRAME_MAX = 100;

export class Player {
  speed = 1;
  isPlaying = false;
  frame = 0;

  /** @param {{run: Run, time: number, showTime(time: number): void}} subject What is played. Its run may change meanwhile. */
  constructor(subject) {
    this.subject = subject;
  }

  stop() {
    cancelAnimationFrame(this.frame);
    this.isPlaying = false;
  }

  /** Plays up to `target`, the failure or the end of the run, and then calls `done`. */
  play(target = Infinity, done = () => {}) {
    const { subject } = this;
    this.stop();
    let last = performance.now();
    const tick = () => {
      const now = performance.now();
      const time = this.timeAfter(Math.min(now - last, FRAME_MAX) * this.speed);
      last = now;
      const limit = Math.min(target, subject.time < subject.run.stop ? subject.run.stop : subject.run.end);
      this.isPlaying = time < limit;
      if (this.isPlaying) this.frame = requestAnimationFrame(tick);
      subject.showTime(Math.min(time, limit));
      if (time >= limit) done();
    };
    tick();
  }

  /** @param {number} elapsed real milliseconds */
  timeAfter(elapsed) {
    const { messages, latency } = this.subject.run.network;
    /** @param {number} time */
    const sentBy = (time) => partitionPoint(messages.length, (n) => messages[n].sent <= time);
    let { time } = this.subject;
    for (let left = elapsed; left > 0; left--) {
      const moving = messages.slice(sentBy(time - latency), sentBy(time));
      const crossing = moving.every(isRoutine) ? PACE.routine : PACE.message;
      time += Math.min(left, 1) * (moving.length === 0 ? 1e6 / PACE.idleSecond : latency / crossing);
    }
    return Math.ceil(time);
  }
}
