// What the threads of a run did: their waits, and the paths of statements behind each event and write.
import { partitionPoint, totals } from "./file.js";
/** @import { TraceFile, WaitSite } from "./file.js" */

/** @typedef {{thread: string, lines: string[]}} Path Each line is `path:line`. */

/** @param {string} location */
export function splitLocation(location) {
  const [, file = "", line] = /^(.*):(\d+)$/.exec(location) ?? [];
  return { file, line: Number(line) };
}

/** @param {string} path */
export const baseName = (path) => path.replace(/.*\//, "");

/**
 * The same as `text_hash` in labgrading.
 * @param {string} text
 */
const textHash = (text) => new TextEncoder().encode(text.replaceAll("\r", "")).reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193) >>> 0, 0x811c9dc5);

export class Execution {
  /** @param {TraceFile} file */
  constructor({ execution, variables }) {
    this.data = execution;
    this.variables = variables;
    this.events = totals(execution?.event ?? []);
    this.since = totals(execution?.waits.since ?? []);
  }

  /**
   * @param {number[]} numbers
   * @returns {Path}
   */
  joined(numbers) {
    const { paths = [], lines = [] } = this.data ?? {};
    const found = numbers.flatMap((number) => paths.slice(number, number + 1));
    return {
      thread: [...new Set(found.map(([thread]) => thread))].join(", "),
      lines: found.flatMap(([, statements]) => statements.map((statement) => lines[statement])),
    };
  }

  /** @param {number} event */
  pathOfEvent(event) {
    const [first, end] = [event, event + 1].map((limit) => partitionPoint(this.events.length, (row) => this.events[row] < limit));
    return this.joined(this.data?.path.slice(first, end) ?? []);
  }

  /**
   * The statements that may have made a write, and the path that they are on.
   * @param {number} write
   */
  originOf(write) {
    const { statements = [], path = null } = this.variables?.origins?.[this.variables.writes.origin?.[write] ?? -1] ?? {};
    return { statements, path: this.joined(path === null ? [] : [path]), isInitial: this.isInitial(write) };
  }

  /** @param {number} write */
  isInitial(write) {
    return this.variables?.writes.begins.slice(0, write + 1).findLast(Boolean) === 2;
  }

  /** @param {string} location */
  functionAt(location) {
    const { file, line } = splitLocation(location);
    return this.data?.functions.find((one) => one.file === file && one.lines.start <= line && line <= one.lines.end);
  }

  /**
   * Whether `text` is the version of a file that ran; undefined if the trace does not say.
   * @param {string} path
   * @param {string} text
   */
  matches(path, text) {
    const hash = this.data?.files.find((file) => file.path === path)?.hash;
    return typeof hash === "number" ? hash === textHash(text) : undefined;
  }

  /**
   * The waits on a node that are in progress, oldest first. Those at one site are counted.
   * @param {number} node
   * @param {number} time
   * @param {string} [running] A thread that is running. Its wait, if one begins in this microsecond, is its next.
   */
  waitsAt(node, time, running) {
    /** @type {Map<number, WaitSite & {since: number, count: number, isNext: boolean}>} */
    const found = new Map();
    const waits = this.data?.waits;
    for (let row = 0; waits && this.since[row] <= time; row++) {
      if (waits.node[row] !== node || (waits.length[row] > 0 && this.since[row] + waits.length[row] <= time)) continue;
      const site = waits.sites[waits.site[row]];
      const isNext = this.since[row] === time && site.thread === running;
      const key = isNext ? -1 : waits.site[row];
      const wait = found.get(key) ?? { ...site, since: this.since[row], count: 0, isNext };
      found.set(key, { ...wait, count: wait.count + 1 });
    }
    return [...found.values()];
  }
}
