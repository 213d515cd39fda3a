// Finds the hits of a source line: the recorded times at which it ran. It reads only the steps and paths of the trace.
import { splitLocation } from "./execution.js";
import { KIND } from "./file.js";
/** @import { Position } from "./steps.js" */
/** @import { TracedRun } from "./traced_run.js" */

/**
 * @typedef {object} Hit
 * @property {number[]} order Sorts hits. It begins with the time.
 * @property {number} node
 * @property {string} thread
 * @property {number | null} event The event that the thread was handling, or without a position, any that it produced.
 * @property {Position | null} position Its last step, if the steps were recorded.
 * @property {number | null} write Without a position or an event, a write that the thread made.
 * @property {number[]} values Sites and texts, alternating.
 */

/** The kinds of event that a thread handles. It produces all others. */
const INPUTS = [KIND.RECEIVED, KIND.UNANSWERED, KIND.APPLIED];

/** The end of a line that opens a block or an arm, and a line without code. */
const OPENS_BRANCH = /(\{|=>)\s*(\/\/.*)?$/;
const WITHOUT_CODE = /^\s*(\/\/.*)?$/;

/** @type {(one: number[], other: number[]) => number} */
export const compareOrders = (one, other) => one[0] - other[0] || one[1] - other[1] || one[2] - other[2];

/**
 * True if a site has a second value. That begins the next iteration of a `for`, whose statement is only ever resumed.
 * @param {number[]} earlier Sites and texts, alternating.
 * @param {number[]} values
 */
function repeatsSite(earlier, values) {
  /** @param {number[]} pairs */
  const sites = (pairs) => pairs.filter((_, place) => place % 2 === 0);
  const known = sites(earlier);
  return sites(values).some((site) => known.includes(site));
}

export class Hits {
  /** @type {Set<string> | null} */
  recorded = null;
  /** @type {Map<string, string | null>} The results of `statementAt`. */
  statements = new Map();
  /** The last result of `of`. */
  latest = { location: "", hits: /** @type {Hit[]} */ ([]) };

  /** @param {TracedRun} run */
  constructor(run) {
    const { execution, steps } = run;
    this.run = run;
    this.execution = execution;
    this.steps = steps;
    this.paths = execution.data?.paths ?? [];
    /** True if every step up to the failure or the end was recorded, so that a statement without a hit never ran. */
    this.isComplete = run.file.steps !== undefined && !steps.data.is_partial && steps.activations.every(({ omitted }) => omitted === 0);
    /** False for an older trace, in which one execution of a statement may be listed as several. */
    this.areMerged = steps.activations.every(({ resumed }) => resumed !== undefined);
  }

  /** @param {string} location */
  hasAny(location) {
    if (!this.recorded) {
      const statements = new Set(this.paths.flatMap(([, path]) => path));
      for (const { steps } of this.steps.activations) for (const [statement] of steps) statements.add(statement);
      this.recorded = new Set([...statements].map((statement) => this.steps.lines[statement]));
    }
    return this.recorded.has(location);
  }

  /**
   * The statement that a line stands for: the one that it is part of, or the first of the function or the branch that it
   * opens. An arm that was taken, and has no statement, stands for itself. Null if there is none, or if the trace does not know the
   * function.
   * @param {string} location
   */
  statementAt(location) {
    if (!this.statements.has(location)) {
      const statement = this.findStatement(location, this.run.sourceOf(location).lines ?? []);
      this.statements.set(location, statement ?? (this.armHits(location).length > 0 ? location : null));
    }
    return this.statements.get(location) ?? null;
  }

  /**
   * The line whose hits are listed for the one that the reader has chosen.
   * @param {string} location
   */
  lineFor(location) {
    return location && (this.statementAt(location) ?? location);
  }

  /**
   * The times that an arm on this line was taken.
   * @param {string} location
   */
  armHits(location) {
    const { steps, execution } = this;
    const { line } = splitLocation(location);
    const sites = new Set(steps.data.sites.flatMap(({ kind, span }, site) => (kind === "arm" && span[0] === line ? site : [])));
    const own = execution.functionAt(location);
    /** @type {Hit[]} */
    const hits = [];
    for (const [activation, { node, thread, cause, steps: list }] of sites.size > 0 ? steps.activations.entries() : []) {
      for (const [step, [statement, , ...values]] of list.entries()) {
        if (!values.some((site, place) => place % 2 === 0 && sites.has(site)) || execution.functionAt(steps.lines[statement]) !== own) continue;
        hits.push(this.ordered({ node, thread, event: cause, position: { activation, step }, write: null, values }));
      }
    }
    return hits;
  }

  /**
   * @param {string} location
   * @param {string[]} lines
   */
  findStatement(location, lines) {
    const { file, line } = splitLocation(location);
    const range = this.execution.functionAt(location)?.lines;
    if (!range) return null;
    const own = this.steps.lines
      .map((one, statement) => ({ ...splitLocation(one), last: this.steps.data.last_lines?.[statement] ?? 0 }))
      .filter((one) => one.file === file && range.start <= one.line && one.line <= range.end)
      .sort((one, other) => one.line - other.line);
    const next = own.find((one) => one.line > line);
    const opensNext = next !== undefined && !WITHOUT_CODE.test(lines[line - 1] ?? "") && OPENS_BRANCH.test(lines[line - 1]) &&
      lines.slice(line, next.line - 1).every((between) => WITHOUT_CODE.test(between));
    const found = own.findLast((one) => one.line <= line && line <= Math.max(one.line, one.last)) ?? (opensNext || next === own[0] ? next : undefined);
    return found ? `${file}:${found.line}` : null;
  }

  /**
   * The hits of a line, oldest first.
   * @param {string} location
   */
  of(location) {
    if (this.latest.location !== location) {
      const statements = new Set(this.steps.lines.flatMap((line, statement) => (line === location ? [statement] : [])));
      const paths = new Set(this.paths.flatMap(([, path], number) => (path.some((statement) => statements.has(statement)) ? [number] : [])));
      const hits = statements.size === 0 ? this.armHits(location) : [...this.inSteps(statements), ...this.atEvents(paths, statements), ...this.atWrites(paths)];
      this.latest = { location, hits: hits.sort((one, other) => compareOrders(one.order, other.order)) };
    }
    return this.latest.hits;
  }

  /**
   * The order of a hit at this step, write or event.
   * @param {{position?: Position | null, write?: number | null, event?: number | null}} place
   */
  orderOf({ position = null, write = null, event = null }) {
    if (position) return [this.steps.activations[position.activation].at_us, position.activation, position.step];
    if (write !== null) return [this.run.variables.at[write], -1, write];
    return event === null ? null : [this.run.at[event], -2, event];
  }

  /** @param {Omit<Hit, "order">} hit */
  ordered(hit) {
    // A busy line has 100,000 hits, so they are not copied.
    return Object.assign(hit, { order: this.orderOf(hit) ?? [] });
  }

  /** @param {Set<number>} statements */
  inSteps(statements) {
    const { activations, data: { frames } } = this.steps;
    /** @type {Hit[]} */
    const hits = [];
    /** @type {Map<number, {statement: number, index: number}>} The last hit in each frame. */
    const latest = new Map();
    const entered = new Set();
    activations.forEach(({ node, thread, cause, steps, resumed }, activation) => {
      for (let step = 0; step < steps.length; step++) {
        const [statement, frame] = steps[step];
        const isEntry = entered.size < entered.add(frame).size;
        if (!statements.has(statement)) continue;
        const values = [...(isEntry ? frames[frame][3] : []), ...steps[step].slice(2)];
        const hit = this.ordered({ node, thread, event: cause, position: { activation, step }, write: null, values });
        const last = latest.get(frame);
        if (last && (statement > last.statement || (resumed?.includes(step) && !repeatsSite(hits[last.index].values, values)))) {
          hits[last.index] = { ...hit, values: [...hits[last.index].values, ...values] };
        } else latest.set(frame, { statement, index: hits.push(hit) - 1 });
      }
    });
    return hits;
  }

  /**
   * The hits that are known only from the paths that handled or produced events.
   * @param {Set<number>} paths Those with the line.
   * @param {Set<number>} statements
   */
  atEvents(paths, statements) {
    const { run, execution } = this;
    const withSteps = new Set();
    for (const { cause, events, steps } of this.steps.activations) {
      if (steps.some(([statement]) => statements.has(statement))) for (const event of [cause, ...events.map(([, one]) => one)]) withSteps.add(event);
    }
    /** @type {Hit[]} */
    const hits = [];
    /** @type {Map<number, number>} By node and path, the number of inputs whose output has not appeared yet. */
    const pending = new Map();
    execution.data?.path.forEach((path, row) => {
      const event = execution.events[row];
      if (!paths.has(path) || withSteps.has(event) || (this.isComplete && run.at[event] <= run.stop)) return;
      const node = run.node[event];
      const key = node * this.paths.length + path;
      const count = pending.get(key) ?? 0;
      const isInput = INPUTS.includes(run.kind[event]);
      if (isInput) pending.set(key, count + 1);
      else if (count > 0 && [KIND.REQUEST, KIND.REPLY].includes(run.kind[event])) pending.set(key, count - 1);
      if (isInput || count === 0) hits.push(this.ordered({ node, thread: this.paths[path][0], event, position: null, write: null, values: [] }));
    });
    return hits;
  }

  /**
   * The hits on paths that only wrote variables, without any event.
   * @param {Set<number>} paths
   */
  atWrites(paths) {
    const { origins = [], writes } = this.run.file.variables ?? {};
    const withEvents = new Set(this.execution.data?.path);
    /** @type {Map<string, Hit>} */
    const hits = new Map();
    writes?.origin?.forEach((origin, write) => {
      const { path } = origins[origin];
      if (path === null || !paths.has(path) || withEvents.has(path) || this.steps.writers.has(write) || this.isComplete) return;
      const node = writes.node[write];
      const hit = this.ordered({ node, thread: this.paths[path][0], event: null, position: null, write, values: [] });
      hits.set(`${node} ${path} ${hit.order[0]}`, hit);
    });
    return [...hits.values()];
  }
}
