// The watched variables of a run: every write, with its source line, and the values at any moment.
import { partitionPoint, totals } from "./file.js";
/** @import { TraceFile } from "./file.js" */
/** @import { Moment } from "./run.js" */

/**
 * @typedef {{text: string, write: number}} Value `Debug` text, and the write that stored it.
 * @typedef {Value & {owner: string, name: string, meaning: string | null, isConstant: boolean, elements: Map<string, Value>, latest: number}} Variable
 *   The text of a list is `[]`, and that of a map or set is `{}`. `latest` is the last write to any part of it. A constant
 *   variable has only its initial value, on every server and in the whole run.
 */

/** The meanings of fields in a trace from before they were recorded. */
const RELEASED_MEANINGS = new Map(Object.entries({
  role: "Role", current_term: "Term", voted_for: "Vote", commit_index: "Commit", last_applied: "Applied", next_index: "Next",
  match_index: "Match", election_due: "Timer", election_deadline: "Timer", log: "Log",
}));

/** The most elements that a collection's text has. */
const LISTED_ELEMENTS_MAX = 20;

/**
 * A variable's value on one line, with the elements of a collection.
 * @param {Variable} variable
 */
function wholeText({ text, elements }) {
  if (elements.size === 0) return text;
  const parts = [...elements].map(([key, value]) => (text === "[]" ? value.text : value.text === "" ? key : `${key}: ${value.text}`));
  const listed = parts.length > LISTED_ELEMENTS_MAX ? [...parts.slice(0, LISTED_ELEMENTS_MAX), "…"] : parts;
  return `${text[0]}${listed.join(", ")}${text[1]}`;
}

export class Variables {
  /** @type {Map<number, number[]>[]} The writes, by node and field. */
  histories;
  /** @type {Map<number[], {count: number, variable: Variable}>} The last value of each history, to continue from. */
  cache = new Map();

  /** @param {TraceFile} file */
  constructor({ variables, sources, names }) {
    this.fields = (variables?.fields ?? []).map((field, place) =>
      ({ ...field, isConstant: true, meaning: variables?.meanings?.length ? variables.meanings[place] : RELEASED_MEANINGS.get(field.name.replace(/.*\./, "")) ?? null }));
    this.watching = variables?.watching ?? "off";
    /** The times between which Raft's variables were not recorded. */
    this.gap = variables?.gap_us ?? [0, 0];
    this.texts = variables?.texts ?? [];
    this.threads = variables?.threads ?? [];
    /** The parts of the servers' state, as `WHAT` codes, that are real values. The others are inferred. */
    this.exact = new Set(variables?.exact);
    this.columns = variables?.writes ?? { after: [], at: [], node: [], field: [], thread: [], line: [], cause: [], key: [], value: [] };
    this.after = totals(this.columns.after);
    this.at = totals(this.columns.at);
    this.lines = sources?.lines ?? [];
    /** The `path:line` of sends, receipts, saves and applies, by event. */
    this.locations = new Map(sources && Array.from(totals(sources.event), (event, place) => [event, sources.lines[sources.line[place]]]));
    this.histories = names.map(() => new Map());
    /** @type {number[]} The first write of each watched value. */
    this.creations = [];
    let isInitial = false;
    this.columns.field.forEach((field, write) => {
      const begins = variables?.writes.begins[write];
      if (begins) isInitial = begins === 2;
      if (begins === 2) this.creations.push(write);
      this.fields[field].isConstant &&= isInitial;
      const histories = this.histories[this.columns.node[write]];
      if (!histories.has(field)) histories.set(field, []);
      histories.get(field)?.push(write);
    });
  }

  /**
   * True if a part of a server's state is its real value. A server that the test scripts is never watched.
   * @param {number} node
   * @param {number} what
   */
  isExact(node, what) {
    return this.exact.has(what) && this.histories[node].size > 0;
  }

  /**
   * True if Raft's variables were not recorded at this time, so that they are out of date.
   * @param {number} time
   */
  isInGap(time) {
    return this.gap[0] <= time && time < this.gap[1];
  }

  /** @param {string} meaning */
  has(meaning) {
    return this.fields.some((field) => field.meaning === meaning);
  }

  /**
   * The number of writes up to a time, and before the event that follows `event`.
   * @param {number} time
   * @param {number} event
   */
  countBy(time, event) {
    return partitionPoint(this.at.length, (write) => this.at[write] <= time && this.after[write] <= event + 1);
  }

  /**
   * True if two writes were recorded together.
   * @param {number} one
   * @param {number} other
   */
  areSimultaneous(one, other) {
    return [this.at, this.after, this.columns.node, this.columns.line].every((column) => column[one] === column[other]);
  }

  /**
   * The moment just after a write, and those that were recorded with it.
   * @param {number} write
   * @returns {Moment}
   */
  momentOf(write) {
    let writes = write + 1;
    while (this.areSimultaneous(write, writes)) writes++;
    return { time: this.at[write], event: this.after[write] - 1, writes };
  }

  /**
   * The variables of a node's incarnation that began at the event `started`.
   * @param {number} node
   * @param {Moment} moment
   * @param {number} started
   */
  of(node, { writes }, started) {
    return [...this.histories[node].values()].flatMap((history) => {
      const count = partitionPoint(history.length, (place) => history[place] < writes);
      if (count === 0 || this.after[history[count - 1]] <= started) return [];
      const variable = this.replay(history, count);
      return this.columns.value[variable.write] === 0 ? [] : [variable];
    });
  }

  /**
   * A field after its first `count` writes.
   * @param {number[]} history
   * @param {number} count
   * @returns {Variable}
   */
  replay(history, count) {
    const { key, value, field } = this.columns;
    const cached = this.cache.get(history);
    if (cached?.count === count) return cached.variable;
    let start = count - 1;
    while (start > 0 && key[history[start]] !== 0 && start !== cached?.count) start--;
    const first = history[start];
    const variable = key[first] !== 0 && start === cached?.count
      ? { ...cached.variable, elements: new Map(cached.variable.elements) }
      : { ...this.fields[field[first]], text: this.texts[value[first] - 1], write: first, latest: first, elements: new Map() };
    for (const write of history.slice(start, count).filter((one) => key[one] !== 0)) {
      if (value[write] === 0) variable.elements.delete(this.texts[key[write] - 1]);
      else variable.elements.set(this.texts[key[write] - 1], { text: this.texts[value[write] - 1], write });
      variable.latest = write;
    }
    this.cache.set(history, { count, variable });
    return variable;
  }

  /**
   * The writes that a thread made while it handled an event.
   * @param {number} event
   */
  causedBy(event) {
    const { cause } = this.columns;
    const writes = [];
    for (let write = 0; write < cause.length; write++) if (cause[write] > 0 && this.after[write] - cause[write] === event) writes.push(write);
    return writes;
  }

  /**
   * A write in full. `previous` and `next` are the adjacent writes to the same field or element.
   * @param {number} write
   */
  describe(write) {
    const { node, field, key, value, cause, line, thread } = this.columns;
    const all = this.histories[node[write]].get(field[write]) ?? [];
    const history = all.filter((other) => key[other] === key[write]);
    const previous = history.findLast((other) => other < write);
    const isReplaced = all.some((other) => key[other] === 0 && other > (previous ?? -1) && other < write);
    let old = previous === undefined || isReplaced ? undefined : this.texts[value[previous] - 1];
    if (key[write] === 0 && (old === "{}" || old === "[]")) old = wholeText(this.replay(all, all.indexOf(write)));
    return {
      node: node[write],
      name: this.fields[field[write]].name,
      key: key[write] === 0 ? null : this.texts[key[write] - 1],
      old,
      text: this.texts[value[write] - 1],
      location: this.lines[line[write]],
      thread: this.threads[thread[write]],
      cause: cause[write] ? this.after[write] - cause[write] : null,
      previous,
      next: history.find((other) => other > write),
    };
  }
}
