// The data that the page reads: a trace file, which `tools/labtrace/src/file` defines, and the outcome of a scenario.
// Times are virtual microseconds. Node 0 is the test, and the servers and clients follow.
/** @import { FailureReport } from "../panels/report.js" */
/** @import { Run } from "./run.js" */

/**
 * @typedef {object} TraceFile
 * @property {{test: string, seed: number | string, options: string, hash: string, length_us: number, counts_lines: boolean}} run
 * @property {string[]} names
 * @property {number} servers
 * @property {Verdict | null} verdict
 * @property {Operation[]} operations
 * @property {{operations: number[], values: string[]}[]} orders
 * @property {Group[]} [groups]
 * @property {Stay[]} [stays]
 * @property {{shard: number, messages: number[], operations: number[], moments_us: number[]}} [shard_story]
 * @property {Protocol} [protocol]
 * @property {{at_us: number, node: number, voters: number[], entry: [index: number, term: number] | null}[]} [voters]
 * @property {LockEvent[]} [locks]
 * @property {number[]} [scripted]
 * @property {string[]} texts
 * @property {Record<"at" | "node" | "kind" | "other" | "name" | "text" | "link" | "cause" | "first" | "count", number[]>
 *   & {requests: string[], rejections?: number[], facts?: Facts}} events
 * @property {Record<"event" | "server" | "what" | "value" | "rule", number[]> & {logs: string[], write?: number[]}} changes
 * @property {{lines: string[], event: number[], line: number[]}} [sources]
 * @property {{fields: {owner: string, name: string}[], threads: string[], texts: string[], exact: number[], watching: string, gap_us?: number[],
 *   meanings?: (string | null)[], origins?: {statements: string[], path: number | null}[],
 *   writes: Record<"after" | "at" | "node" | "field" | "thread" | "line" | "cause" | "key" | "value" | "begins", number[]>
 *     & {origin?: number[]}}} [variables]
 * @property {{files: {path: string, hash: number | null}[], functions: {name: string, file: string, lines: {start: number, end: number}}[],
 *   lines: string[], paths: [string, number[]][], event: number[], path: number[],
 *   waits: {from_us: number, sites: WaitSite[]} & Record<"node" | "site" | "since" | "length", number[]>}} [execution]
 * @property {{sites: Site[], texts: string[], last_lines?: number[], frames: Frame[], activations: Activation[], is_partial: boolean,
 *   focus: [number, number] | null}} [steps]
 * @property {{nodes: number[], is_timeout: boolean, location?: string}} [diagnosis]
 * @property {FailureReport} [report]
 *
 * @typedef {{kind: "argument" | "local" | "condition" | "operand" | "arm" | "key", name?: string, span: number[], is_negated?: boolean}} Site
 * @typedef {[callee: number, isClosure: boolean, caller: [frame: number, statement: number] | null, values: number[]]} Frame
 * @typedef {{node: number, thread: string, at_us: number, cause: number | null, trigger: number | null, steps: number[][],
 *   resumed?: number[], order?: number[][], omitted: number} & Record<"events" | "writes", [step: number, index: number][]>} Activation
 * @typedef {{kind: string, thread: string, line: string, spawned_at: string | null}
 *   & Record<"holder" | "waker", [string, string | null] | null>} WaitSite
 * @typedef {{votes: [number, number][], pauses: [number, number, boolean][], entries: [number, number, number, string][],
 *   applied: [number, string][]}} Facts
 * @typedef {{at_us: number, class: string, rule: string, summary: string, report: string, told: [number, string][],
 *   chain: number[], elsewhere: [number, string] | null}} Verdict
 * @typedef {{number: number, text: string, called: number, returned: number | null, entry: number | null,
 *   is_proof: boolean, order: number | null}} Operation
 * @typedef {{steps: number[], operations?: number[],
 *   attempts: {client: number, number: number, id?: string, decision: [number, boolean] | null,
 *     locks: {shard: number, keys: string[], from: number, to: number | null}[]}[],
 *   doubts?: {group: string, shard: number, is_about_locks: boolean, from: number, to: number | null}[] | null,
 *   calls?: {node: number, text: string, called_us: number, returned_us: number | null}[]}} Protocol
 * @typedef {{at_us: number, node: number, resource: number, token?: string,
 *   step: "waits" | "acquired" | "is_held" | "is_not_held" | "releases" | "released" | "accepted" | "rejected"}} LockEvent
 * @typedef {{letter: string, first: number, servers: number}} Group
 * @typedef {{shard: number, number: number, group: string}
 *   & Record<"assigned_us" | "installed_us" | "frozen_us" | "deleted_us", number | null>} Stay
 */

/**
 * @typedef {object} Outcome What `labscenario run` prints.
 * @property {{seed: number, servers: number, clients?: number, duration_us: number, latency_us: number, stage?: string | null,
 *   system?: "raft" | "service" | "lock" | "sharded", features?: string[], start_us?: number}} header
 *   `system` and `features` are from the table of stages. The scenario's times count from `start_us`.
 * @property {string} hash
 * @property {Verdict | null} failure
 * @property {{submit: boolean, restart: boolean, standard_messages: boolean}} supports
 * @property {boolean} not_started True if the failure is a `todo!`.
 * @property {{server: number, at_us: number, local_us: number, held: boolean}[]} clocks
 * @property {ScenarioAction[]} actions
 * @property {TraceFile} trace
 *
 * @typedef {{line: number, text: string, what: string, verb: string, due_us: number, at_us: number | null,
 *   skipped: string | null, pending: boolean, nodes?: number[], leader: number | null, message: string | null, is_on_copy?: boolean,
 *   key?: string | null, command: string | null, accepted: {index: number, term: number, command: string} | null}} ScenarioAction
 */

/** The event kinds and their numeric codes in the file. */
export const KIND = {
  REQUEST: 0, REPLY: 1, RECEIVED: 2, LOST: 3, HELD: 4, UNANSWERED: 5, SAVED: 6, TOOK: 7, STATE: 8, APPLIED: 9,
  CALLED: 10, RETURNED: 11, CHECKED: 12, MEASURED: 13, STARTED: 14, CRASHED: 15, FAULT: 16, NETWORK: 17,
  NOTE: 18, STALLED: 19,
};

/** The field that a state change affects. */
export const WHAT = { UP: 0, TERM: 1, ROLE: 2, VOTE: 3, COMMIT: 4, APPLIED: 5, COVERED: 6, LINKS: 7, LOG: 8 };

export const ROLES = /** @type {const} */ (["follower", "candidate", "leader"]);

/**
 * Decodes a trace file from gzip in Base64.
 * @param {string} text
 * @returns {Promise<TraceFile>}
 */
export async function unpack(text) {
  const letters = atob(text.trim());
  const bytes = new Uint8Array(letters.length);
  for (let place = 0; place < letters.length; place++) bytes[place] = letters.charCodeAt(place);
  const unpacked = new DecompressionStream("gzip");
  const writer = unpacked.writable.getWriter();
  writer.write(bytes);
  writer.close();
  // A seed has 64 bits, which a number would round.
  return JSON.parse((await new Response(unpacked.readable).text()).replace(/"seed":(\d+)/, '"seed":"$1"'));
}

/**
 * The running totals of a delta-encoded column.
 * @param {number[]} deltas
 */
export function totals(deltas) {
  const values = new Float64Array(deltas);
  for (let place = 1; place < values.length; place++) values[place] += values[place - 1];
  return values;
}

/**
 * The number of leading items for which `isBefore` holds. It must be false for all later items.
 * @param {number} length
 * @param {(place: number) => boolean} isBefore
 */
export function partitionPoint(length, isBefore) {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** @type {(group: {first: number, servers: number}) => number[]} The nodes of a group's servers. */
export const nodesOf = ({ first, servers }) => Array.from({ length: servers }, (_, number) => first + number);

/**
 * Traces from earlier releases have their facts only in the events' descriptions, whose wording can no longer change.
 * @param {Run} run
 */
export function legacyFacts({ texts, kind, requests, at, node }) {
  /** @type {Facts & {rejections: number[]}} */
  const facts = { votes: [], pauses: [], entries: [], applied: [], rejections: [] };
  texts.forEach((text, event) => {
    const vote = requests[event] === "RequestVote" && /(?:\(|granted, )term (\d+)/.exec(text);
    const took = kind[event] === KIND.TOOK && /"(.*)".* (\d+)@(\d+)$/.exec(text);
    const applied = kind[event] === KIND.APPLIED && /"(.*)"/.exec(text);
    if (vote) facts.votes.push([event, Number(vote[1])]);
    if (took) facts.entries.push([node[event], Number(took[2]), Number(took[3]), took[1]]);
    if (applied) facts.applied.push([event, applied[1]]);
    if (kind[event] === KIND.FAULT && /^(paused|resumed)$/.test(text)) facts.pauses.push([at[event], node[event], text === "paused"]);
    if (kind[event] === KIND.REPLY && requests[event] === "AppendEntries" && /rejected|refused/.test(text)) facts.rejections.push(event);
  });
  return facts;
}
