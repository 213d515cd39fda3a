// A run with the code behind it: its steps, its threads, and the source files if the page has them.
import { Execution, splitLocation } from "./execution.js";
import { ShardStory } from "./groups.js";
import { Hits } from "./hits.js";
import { Run } from "./run.js";
import { Steps } from "./steps.js";
/** @import { Outcome, TraceFile } from "./file.js" */
/** @import { Call, Position } from "./steps.js" */

export class TracedRun extends Run {
  /** @type {Map<string, {lines: string[] | null, matches?: boolean}>} The results of `sourceOf`, by path. */
  files = new Map();

  /**
   * @param {TraceFile} file
   * @param {{scenario?: Outcome, sources?: Map<string, string>}} [context] `sources` has the text of each file, by path.
   */
  constructor(file, { scenario, sources } = {}) {
    super(file, scenario);
    this.sources = sources;
    this.execution = new Execution(file);
    /** @type {Steps} */
    this.steps = new Steps(this);
    /** @type {Hits} */
    this.hits = new Hits(this);
    /** @type {ShardStory | null} */
    this.shardStory = file.shard_story ? new ShardStory(this, file.shard_story) : null;
    /** The lines of a panic's call stack, innermost first. */
    this.panic = (file.report?.sections.find(({ kind }) => kind === "stack")?.rows ?? []).flatMap(({ detail }) => detail?.source?.location ?? []);
    /** The line at which the run failed; empty if the trace names none. */
    this.failureLine = this.panic[0] ?? file.diagnosis?.location ?? "";
  }

  /**
   * The lines of a location's file, unless the page lacks the version that ran. `matches` is undefined if the trace does not say.
   * @param {string} location
   */
  sourceOf(location) {
    const { file } = splitLocation(location);
    const text = this.sources?.get(file);
    if (text !== undefined && !this.files.has(file)) {
      const matches = this.execution.matches(file, text);
      this.files.set(file, { lines: matches === false ? null : text.split(/\r?\n/), matches });
    }
    return this.files.get(file) ?? { lines: null };
  }

  /** True if the report shows code that ran before the failure. */
  get hasEarlierCode() {
    const { focus } = this.steps;
    return focus !== null && this.steps.momentOf(focus).time < this.stop;
  }

  /**
   * True if the page has a panel for this node.
   * @param {number} node
   */
  isSelectable(node) {
    return this.isServer(node) || this.clients.nodes.includes(node);
  }

  /**
   * The call stack at a step, innermost first. A panic can be on a later line of its statement, or in a function that is not traced.
   * @param {Position} position
   * @returns {Call[]}
   */
  callsAt(position) {
    const { steps, execution, panic: [location] } = this;
    const [innermost, ...callers] = steps.stackAt(position);
    if (!location || !steps.isFocus(position)) return [innermost, ...callers];
    const called = execution.functionAt(location);
    if (called === execution.functionAt(innermost.location)) return [{ ...innermost, location }, ...callers];
    return [{ frame: null, name: called?.name ?? "", isClosure: false, location, arguments: [] }, innermost, ...callers];
  }
}
