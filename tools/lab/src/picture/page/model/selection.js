// What the reader has selected, and what follows from that. `actions.js` has the only ways to change it.
import { ROLES, nodesOf, partitionPoint } from "./file.js";
import { compareOrders } from "./hits.js";
/** @import { Path } from "./execution.js" */
/** @import { Hit } from "./hits.js" */
/** @import { Moment } from "./run.js" */
/** @import { Call, Position, StepKind } from "./steps.js" */
/** @import { TracedRun } from "./traced_run.js" */

/**
 * @typedef {{kind: "time" | "event" | "write", at: number} | {kind: "step"} & Position} Cursor It decides the moment.
 *
 * @typedef {{kind: "step", frame: number, hasSkipped: boolean}
 *   | {kind: "path", location: string, statement: number}
 *   | {kind: "line", location: string}} Code What the source pane shows: a call at the cursor's step; a line on the path behind the
 *   selected write or event, whose values were not recorded; or any line. `statement` is an index into that path, or -1.
 *
 * @typedef {object} Fields
 * @property {Cursor} cursor
 * @property {number | null} event
 * @property {number | null} second An event to compare it with.
 * @property {number | null} write
 * @property {number | null} node Until there is one, the panels follow the leader.
 * @property {Code | null} code
 * @property {string} hitLine The line whose hits are listed; empty for none.
 * @property {number | null} index The log index that is followed.
 * @property {number} group The position among the run's groups of the one that has that log, or else the last selected server.
 * @property {number | null} shard The shard that is followed.
 * @property {"story" | "messages" | "events"} tab
 * @property {"shards" | "cluster" | "diagram"} mode
 *
 * @typedef {Readonly<Fields>} Selection
 */

/** @type {Selection} */
export const NOTHING_SELECTED = Object.freeze({
  cursor: /** @type {Cursor} */ ({ kind: "time", at: 0 }), event: null, second: null, write: null, node: null, code: null, hitLine: "",
  index: null, group: 0, shard: null, tab: "messages", mode: "cluster",
});

/** @type {(run: TracedRun) => Selection["mode"][]} The views that a run has. */
export const modesOf = (run) => (run.groups.length > 0 ? ["shards", "cluster", "diagram"] : run.servers > 0 ? ["cluster", "diagram"] : ["diagram"]);

/**
 * @param {TracedRun} run
 * @param {Cursor} cursor
 * @returns {Moment}
 */
export function momentOf(run, cursor) {
  if (cursor.kind === "step") return run.steps.momentOf(cursor);
  if (cursor.kind === "write") return run.variables.momentOf(cursor.at);
  return cursor.kind === "event" ? run.momentOf(cursor.at) : run.momentAt(cursor.at);
}

/**
 * The step that the source pane shows.
 * @param {Selection} selection
 * @returns {Position | null}
 */
export const positionOf = ({ cursor, code }) => (cursor.kind === "step" && code?.kind === "step" ? { activation: cursor.activation, step: cursor.step } : null);

/** @type {(run: TracedRun, selection: Selection) => Call[]} Innermost first. */
export const callsOf = (run, selection) => {
  const position = positionOf(selection);
  return position ? run.callsAt(position) : [];
};

/**
 * The line that the source pane shows; empty if there is none.
 * @param {TracedRun} run
 * @param {Selection} selection
 */
export function locationOf(run, selection) {
  const { code } = selection;
  return (code?.kind === "step" ? callsOf(run, selection)[code.frame].location : code?.location) ?? "";
}

/** @type {(run: TracedRun, subject: {write: number | null, event: number | null}) => Path} The statements behind a write or an event. */
export const pathOf = (run, { write, event }) => (write === null ? run.execution.pathOfEvent(run.withCode(event ?? -1)) : run.execution.originOf(write).path);

/**
 * The node that the panels show.
 * @param {TracedRun} run
 * @param {Selection} selection
 */
export function nodeOf(run, { node, cursor }) {
  if (node !== null) return node;
  const { time } = momentOf(run, cursor);
  let leader = { node: Math.min(1, run.servers), term: -1 };
  for (const server of nodesOf(run.groups[0] ?? { first: 1, servers: run.servers })) {
    const term = run.stretches[server].findLast(({ from, role }) => from <= time && ROLES[role] === "leader")?.term ?? -1;
    if (term > leader.term) leader = { node: server, term };
  }
  return leader.node;
}

/**
 * True if the source pane shows the code of the failure.
 * @param {TracedRun} run
 * @param {Selection} selection
 */
export function showsFailure(run, selection) {
  const { code, cursor } = selection;
  if (run.steps.focus) return run.steps.isFocus(positionOf(selection));
  return code?.kind === "line" && code.location === run.failureLine && cursor.kind === "time" && cursor.at === run.stop;
}

/**
 * The hits of the listed line, the number of those before the moment, and the index of the one at it, or -1.
 * @param {TracedRun} run
 * @param {Selection} selection
 */
export function locateHits(run, selection) {
  const { hits } = run;
  const all = hits.of(hits.lineFor(selection.hitLine));
  const subject = selection.code?.kind === "path" ? selection : { position: positionOf(selection) };
  const now = hits.orderOf(subject) ?? [momentOf(run, selection.cursor).time, Infinity, Infinity];
  const before = partitionPoint(all.length, (index) => compareOrders(all[index].order, now) < 0);
  return { all, before, current: before < all.length && compareOrders(all[before].order, now) === 0 ? before : -1 };
}

/**
 * @param {TracedRun} run
 * @param {Selection} selection
 * @param {{direction: number, isOnSameNode: boolean}} way
 * @returns {Hit | undefined}
 */
export function neighbouringHit(run, selection, { direction, isOnSameNode }) {
  const { all, before, current } = locateHits(run, selection);
  const node = nodeOf(run, selection);
  let index = direction < 0 ? before - 1 : Math.max(before, current + 1);
  while (isOnSameNode && all[index] && all[index].node !== node) index += direction;
  return all[index];
}

/**
 * Where a step into, over or out of the selected call leads.
 * @param {TracedRun} run
 * @param {Selection} selection
 * @param {{kind: StepKind, direction: number}} way
 */
export function neighbouringStep(run, selection, { kind, direction }) {
  const position = positionOf(selection);
  if (!position || selection.code?.kind !== "step") return null;
  const frames = run.callsAt(position).slice(selection.code.frame).flatMap(({ frame }) => frame ?? []);
  return run.steps.destination(position, frames, kind, direction);
}
