// The recorded steps of a run, with their call stacks and values. `tools/labtrace/src/file/steps.rs` defines the format.
// An activation is what a thread ran between two waits, and a frame is one call of a function or a closure.
import { KIND } from "./file.js";
/** @import { Site } from "./file.js" */
/** @import { Moment, Run } from "./run.js" */

/**
 * @typedef {{activation: number, step: number}} Position
 * @typedef {"into" | "over" | "out"} StepKind
 * @typedef {Site & {text: string}} SiteValue
 * @typedef {SiteValue & {statement: number, activation: number, isOld: boolean}} FrameValue
 *   An old value is from an earlier iteration of a loop.
 * @typedef {{frame: number | null, name: string, isClosure: boolean, location: string, arguments: SiteValue[]}} Call
 *   A call that is known only from the report has no frame, and no name unless its function is traced.
 */

/** An activation that is too long has this many steps before those that it omits. */
const STEPS_BEFORE_GAP = 1000;

export class Steps {
  /** @type {Map<number, Position>} The step that produced each event. */
  producers = new Map();
  /** @type {Map<number, Position>} The first step that handled each event. */
  handlers = new Map();
  /** @type {Map<number, Position>} The step that made each write. */
  writers = new Map();
  /** @type {Map<number, number>} For an activation, the next recorded one of its thread. */
  later = new Map();
  /** @type {Map<number, number>} The inverse of `later`. */
  earlier = new Map();
  /** @type {number[]} For each frame, the outermost one of its stack. */
  roots = [];

  /** @param {Run} run */
  constructor(run) {
    this.run = run;
    this.data = run.file.steps ?? { sites: [], texts: [], frames: [], activations: [], is_partial: false, focus: null };
    this.activations = this.data.activations;
    this.lines = run.file.execution?.lines ?? [];
    this.functions = run.file.execution?.functions ?? [];
    this.data.frames.forEach(([, , caller], frame) => this.roots.push(caller ? this.roots[caller[0]] : frame));
    /** @type {Map<number, number>} Threads have no IDs, but the activations of one share an outermost frame. */
    const lastByRoot = new Map();
    this.activations.forEach(({ cause, steps, events, writes }, activation) => {
      if (steps.length === 0) return;
      for (const [step, event] of events) this.producers.set(event, { activation, step });
      for (const [step, write] of writes) this.writers.set(write, { activation, step });
      if (cause !== null && !this.handlers.has(cause)) this.handlers.set(cause, { activation, step: 0 });
      const previous = lastByRoot.get(this.roots[steps[0][1]]);
      if (previous !== undefined) {
        this.later.set(previous, activation);
        this.earlier.set(activation, previous);
      }
      lastByRoot.set(this.roots[steps[steps.length - 1][1]], activation);
    });
  }

  /** The step at which the debugger opens for the failure, if the trace names one. */
  get focus() {
    const { focus } = this.data;
    return focus && { activation: focus[0], step: focus[1] };
  }

  /** @param {Position | null} position */
  isFocus(position) {
    return position !== null && position.activation === this.data.focus?.[0] && position.step === this.data.focus[1];
  }

  /** @param {Position} position */
  has({ activation, step }) {
    return this.activations[activation]?.steps[step] !== undefined;
  }

  /**
   * A receipt is shown where its handling begins, and any other event where it was produced.
   * @param {number} event
   */
  ofEvent(event) {
    const [producer, handler] = [this.producers.get(this.run.withCode(event)), this.handlers.get(event)];
    return this.run.kind[event] === KIND.RECEIVED ? handler ?? producer : producer ?? handler;
  }

  /**
   * The last step of the activation that spawned or woke that of a step, if it was recorded.
   * @param {Position | null} from
   */
  triggerOf(from) {
    const trigger = from && this.activations[from.activation].trigger;
    const position = trigger === null ? null : { activation: trigger, step: this.activations[trigger].steps.length - 1 };
    return position && this.has(position) ? position : null;
  }

  /** @param {number[]} pairs Sites and texts, alternating. */
  decode(pairs) {
    const { sites, texts } = this.data;
    return Array.from({ length: pairs.length / 2 }, (_, index) => ({ ...sites[pairs[2 * index]], site: pairs[2 * index], text: texts[pairs[2 * index + 1]] }));
  }

  /**
   * The call stack at a step, innermost first.
   * @param {Position} position
   */
  stackAt({ activation, step }) {
    const [innermostStatement, innermostFrame] = this.activations[activation].steps[step];
    /** @type {Call[]} */
    const stack = [];
    for (let call = /** @type {[number, number] | null} */ ([innermostFrame, innermostStatement]); call; call = this.data.frames[call[0]][2]) {
      const [frame, statement] = call;
      const [callee, isClosure, , values] = this.data.frames[frame];
      stack.push({ frame, name: this.functions[callee].name, isClosure, location: this.lines[statement], arguments: this.decode(values) });
    }
    return stack;
  }

  /**
   * The steps of a thread after or before a position, across its waits.
   * @param {Position} from
   * @param {number} direction 1 or -1
   * @returns {Generator<Position & {frame: number}>}
   */
  *walk(from, direction) {
    const links = direction > 0 ? this.later : this.earlier;
    for (let activation = /** @type {number | undefined} */ (from.activation); activation !== undefined; activation = links.get(activation)) {
      const { steps } = this.activations[activation];
      const first = activation === from.activation ? from.step + direction : direction > 0 ? 0 : steps.length - 1;
      for (let step = first; step >= 0 && step < steps.length; step += direction) yield { activation, step, frame: steps[step][1] };
    }
  }

  /**
   * Where a step into, over or out of a call leads; null if the thread has no such step.
   * @param {Position} from
   * @param {number[]} frames The selected frame and its callers.
   * @param {StepKind} kind
   * @param {number} direction 1 or -1
   * @returns {Position | null}
   */
  destination(from, frames, kind, direction) {
    const targets = new Set(kind === "out" ? frames.slice(1) : frames);
    if (targets.size === 0) return null;
    for (const { activation, step, frame } of this.walk(from, direction)) {
      // Untraced code can call one traced function after another.
      const isOutside = kind === "over" && this.roots[frame] !== frames.at(-1);
      if (kind === "into" || isOutside || targets.has(frame)) return { activation, step };
    }
    return null;
  }

  /**
   * The steps of a frame up to and including a position, oldest first.
   * @param {number} frame
   * @param {Position} position
   */
  history(frame, { activation, step }) {
    return [...this.walk({ activation, step: step + 1 }, -1)].filter((one) => one.frame === frame).reverse();
  }

  /**
   * The latest value of each site in a frame's history.
   * @param {Position[]} history
   * @returns {FrameValue[]}
   */
  valuesIn(history) {
    /** @type {Map<number, FrameValue>} */
    const latest = new Map();
    for (const { activation, step } of history) {
      const [statement, , ...pairs] = this.activations[activation].steps[step];
      for (const value of this.decode(pairs)) {
        const previous = latest.get(value.site);
        for (const [site, other] of previous ? latest : []) {
          // Short-circuiting may now skip a part of this statement, which must not keep its earlier value.
          if (other.statement === statement) latest.delete(site);
          else if (other.span[0] >= value.span[0]) other.isOld = true;
        }
        latest.set(value.site, { ...value, statement, activation, isOld: false });
      }
    }
    return [...latest.values()];
  }

  /**
   * The last step on a line, in the activation of `position` and not after it.
   * @param {string} location
   * @param {Position} position
   */
  lastAt(location, { activation, step: last }) {
    const step = this.activations[activation].steps.findLastIndex(([statement], index) => index <= last && this.lines[statement] === location);
    return step < 0 ? null : { activation, step };
  }

  /**
   * True if two positions are in one thread, and steps between them may not have been recorded.
   * @param {Position} one
   * @param {Position} other
   */
  mayOmitBetween(one, other) {
    const [first, last] = [Math.min(one.activation, other.activation), Math.max(one.activation, other.activation)];
    if (first === last) return this.activations[first].omitted > 0 && (one.step < STEPS_BEFORE_GAP) !== (other.step < STEPS_BEFORE_GAP);
    let activation = first;
    while (activation < last) activation = this.later.get(activation) ?? Infinity;
    return this.data.is_partial && activation === last;
  }

  /**
   * The writes and the events of a step.
   * @param {Position} position
   */
  effectsOf({ activation, step }) {
    /** @param {[number, number][]} pairs */
    const own = (pairs) => pairs.filter(([maker]) => maker === step).map(([, index]) => index);
    return { writes: own(this.activations[activation].writes), events: own(this.activations[activation].events) };
  }

  /** @param {Position} position */
  locationOf({ activation, step }) {
    return this.lines[this.activations[activation].steps[step][0]];
  }

  /**
   * The moment just after a step.
   * @param {Position} position
   * @returns {Moment}
   */
  momentOf({ activation, step }) {
    const { run } = this;
    const { at_us: start, cause, events, writes, order } = this.activations[activation];
    // An older trace says only that the step followed its cause, and the previous microsecond.
    const [, eventsBefore, writesBefore, delay] = order?.findLast(([first]) => first <= step) ??
      [0, Math.max(cause ?? -1, run.lastBefore(start - 1)) + 1, run.variables.countBy(start - 1, Infinity), 0];
    const moment = { time: start + delay, event: eventsBefore - 1, writes: writesBefore };
    for (const [producer, event] of events) if (producer <= step) moment.event = Math.max(moment.event, event);
    for (const [writer, write] of writes) if (writer <= step) moment.writes = Math.max(moment.writes, write + 1);
    return run.momentAfter(moment);
  }
}
