// The reader's actions, and the pure function from each to the next selection.
import { causesOf, lifeOfEntry } from "./causality.js";
import { KIND } from "./file.js";
import { NOTHING_SELECTED, callsOf, locationOf, modesOf, neighbouringHit, neighbouringStep, pathOf, positionOf } from "./selection.js";
/** @import { Hit } from "./hits.js" */
/** @import { Fields, Selection } from "./selection.js" */
/** @import { Position, StepKind } from "./steps.js" */
/** @import { TracedRun } from "./traced_run.js" */

/**
 * @typedef {{type: "seek" | "moveTo", time: number}
 *   | {type: "event", event: number, isSecond?: boolean}
 *   | {type: "message" | "codeOfEvent", event: number}
 *   | {type: "write", write: number}
 *   | {type: "step", position: Position}
 *   | {type: "nextStep", kind: StepKind, direction: number}
 *   | {type: "hit", hit: Hit}
 *   | {type: "nextHit", direction: number, isOnSameNode: boolean}
 *   | {type: "line" | "lineOnPath" | "listHits", location: string}
 *   | {type: "frame", frame: number}
 *   | {type: "node", node: number}
 *   | {type: "index", index: number | null, group: number}
 *   | {type: "shard", shard: number}
 *   | {type: "tab", tab: Selection["tab"]}
 *   | {type: "mode", mode: Selection["mode"]}
 *   | {type: "failure", opensCode?: boolean}
 *   | {type: "back" | "closeCode"}} UserAction `moveTo` is like `seek`, but keeps the selected event.
 */

/**
 * @param {TracedRun} run
 * @param {Selection} selection
 * @param {UserAction} action
 */
export const update = (run, selection, action) => amended(run, selection, changesFor(run, selection, action));

/**
 * Applies changes, and drops what can no longer be shown.
 * @param {TracedRun} run
 * @param {Selection} selection
 * @param {Partial<Fields>} changes
 * @returns {Selection}
 */
export function amended(run, selection, changes) {
  const next = { ...selection, ...changes };
  if (!next.code) Object.assign(next, { hitLine: "", write: null });
  if (next.event === null || next.second === next.event) next.second = null;
  // When a client is selected next, the cluster view stays with this group.
  const group = run.groupOf(next.node ?? 0);
  if (group && next.index === null) next.group = run.groups.indexOf(group);
  if (next.tab === "story" && !run.verdict) next.tab = "messages";
  if (!modesOf(run).includes(next.mode)) next.mode = modesOf(run)[0];
  return Object.freeze(next);
}

/**
 * The selection with which a run opens.
 * @param {TracedRun} run
 */
export function firstSelection(run) {
  const selection = update(run, NOTHING_SELECTED, { type: "mode", mode: run.groups.length > 0 && !run.scenario ? "diagram" : modesOf(run)[0] });
  return update(run, selection, run.scenario ? { type: "seek", time: run.scenario.header.start_us ?? 0 } : { type: "failure", opensCode: true });
}

/**
 * @param {TracedRun} run
 * @param {Selection} selection
 * @param {UserAction} action
 * @returns {Partial<Fields>}
 */
function changesFor(run, selection, action) {
  const { code, tab } = selection;
  switch (action.type) {
    case "seek": return { ...atTime(run, action.time), event: null };
    case "moveTo": return atTime(run, action.time);
    case "event":
      if (!action.isSecond || selection.event === null) return atEvent(run, selection, action.event, code !== null);
      // The comparison of two events needs the room.
      return { ...atEvent(run, selection, selection.event, false), second: action.event };
    case "codeOfEvent": return { ...atEvent(run, selection, action.event, true), tab };
    case "message": return { event: action.event, second: null, write: null, tab: "messages", code: code?.kind === "path" ? null : code };
    case "write": return atWrite(run, action.write);
    case "step": return atStep(run, selection, action.position);
    case "nextStep": {
      const position = neighbouringStep(run, selection, action);
      if (position) return atStep(run, selection, position);
      if (code?.kind !== "path" || action.kind !== "into") return {};
      const statement = code.statement + action.direction;
      const location = pathOf(run, selection).lines[statement];
      return location ? { code: { kind: "path", location, statement } } : {};
    }
    case "hit": return atHit(run, selection, action.hit);
    case "nextHit": {
      const listed = { ...selection, hitLine: selection.hitLine || locationOf(run, selection) };
      const hit = listed.hitLine ? neighbouringHit(run, listed, action) : undefined;
      return { hitLine: listed.hitLine, ...(hit && atHit(run, listed, hit)) };
    }
    case "line": return { code: { kind: "line", location: action.location }, write: null };
    case "lineOnPath": return onPath(run, selection, action.location);
    case "listHits": return { hitLine: action.location };
    case "frame": return code?.kind === "step" && callsOf(run, selection)[action.frame] ? { code: { ...code, frame: action.frame } } : {};
    case "node": return { node: action.node };
    case "index": {
      const [first] = action.index === null ? [] : lifeOfEntry(run, action.index, run.groups[action.group]);
      return { index: action.index, group: action.group, ...(first !== undefined && { ...atEvent(run, selection, first, false), mode: "diagram" }) };
    }
    case "shard": return { shard: action.shard };
    case "tab": return { tab: action.tab };
    case "mode": return { mode: action.mode, tab: action.mode === "diagram" && tab === "messages" && !run.scenario ? "events" : tab };
    // Earlier code stays closed by default, because all panes show one moment.
    case "failure": return run.verdict ? atFailure(run, selection, action.opensCode ?? !run.hasEarlierCode) : {};
    case "closeCode": return { code: null };
    case "back":
      if (selection.hitLine) return { hitLine: "" };
      if (code) return { code: null };
      if (selection.index !== null) return { index: null };
      return selection.second === null ? { event: null } : { second: null };
  }
}

/** @type {(run: TracedRun, time: number) => Partial<Fields>} */
const atTime = (run, time) => ({ cursor: { kind: "time", at: Math.round(Math.max(0, Math.min(time, run.end))) }, code: null });

/** @type {(run: TracedRun, subject: {write: number | null, event: number | null}, location: string) => Partial<Fields>} */
const onPath = (run, subject, location) => ({ code: { kind: "path", location, statement: pathOf(run, subject).lines.lastIndexOf(location) } });

/**
 * @param {TracedRun} run
 * @param {Selection} selection
 * @param {Position} position
 * @returns {Partial<Fields>}
 */
function atStep(run, selection, position) {
  const { node, cause } = run.steps.activations[position.activation];
  const old = positionOf(selection);
  return {
    cursor: { kind: "step", activation: position.activation, step: position.step },
    code: { kind: "step", frame: 0, hasSkipped: old !== null && run.steps.mayOmitBetween(old, position) },
    ...(run.isSelectable(node) && { node }),
    ...(position.activation !== old?.activation && { event: cause, second: null, write: null }),
  };
}

/**
 * @param {TracedRun} run
 * @param {Selection} selection
 * @param {number} event
 * @param {boolean} opensCode
 * @returns {Partial<Fields>}
 */
function atEvent(run, selection, event, opensCode) {
  if (!(event >= 0 && event < run.length)) return {};
  const node = run.isServer(run.node[event]) ? run.node[event] : selection.node;
  const chosen = { event, second: null, write: null, node, tab: selection.tab === "messages" ? "events" : selection.tab };
  const position = run.steps.ofEvent(event);
  if (opensCode && position) return { ...chosen, ...atStep(run, NOTHING_SELECTED, position), event };
  const cursor = /** @type {const} */ ({ kind: "event", at: event });
  if (!opensCode) return { ...chosen, cursor, code: null };
  const { lines } = pathOf(run, chosen);
  // A receipt opens where its handling begins.
  if (run.kind[event] === KIND.RECEIVED && lines.length > 0) return { ...chosen, cursor, code: { kind: "path", location: lines[0], statement: 0 } };
  const recorded = run.variables.locations.get(event) ?? "";
  return { ...chosen, cursor, ...onPath(run, chosen, lines.includes(recorded) ? recorded : lines.at(-1) ?? recorded) };
}

/**
 * @param {TracedRun} run
 * @param {number} write
 * @returns {Partial<Fields>}
 */
function atWrite(run, write) {
  const { cause, node, location = "" } = run.variables.describe(write);
  const position = run.steps.writers.get(write);
  const chosen = { write, event: cause, second: null, ...(run.isSelectable(node) && { node }) };
  if (position) return { ...atStep(run, NOTHING_SELECTED, position), ...chosen };
  return { ...chosen, cursor: { kind: "write", at: write }, ...onPath(run, chosen, location) };
}

/**
 * @param {TracedRun} run
 * @param {Selection} selection
 * @param {Hit} hit
 * @returns {Partial<Fields>}
 */
function atHit(run, selection, { position, event, write }) {
  if (position) return atStep(run, selection, position);
  const chosen = write === null ? atEvent(run, selection, event ?? -1, false) : { ...atWrite(run, write), cursor: /** @type {const} */ ({ kind: "write", at: write }) };
  return { ...chosen, ...onPath(run, { write, event }, run.hits.lineFor(selection.hitLine)) };
}

/**
 * @param {TracedRun} run
 * @param {Selection} selection
 * @param {boolean} opensCode Selects the code that the report shows, and that code's moment instead of the failure's.
 * @returns {Partial<Fields>}
 */
function atFailure(run, selection, opensCode) {
  const event = run.shardStory?.last ?? run.violation;
  // If the violation is the arrival of a message, its sender is the suspect.
  const suspects = causesOf(run, run.sending[event ?? -1] ?? -1).map((cause) => run.node[cause]);
  const node = run.file.diagnosis?.nodes.find((one) => run.isSelectable(one)) ?? suspects.findLast((one) => run.isServer(one)) ?? selection.node;
  /** @type {Partial<Fields>} */
  const failure = {
    ...atTime(run, run.stop), event, node, second: null, write: null, index: null, hitLine: "", tab: "story", shard: run.shardStory?.shard ?? selection.shard,
  };
  const { focus } = run.steps;
  if (opensCode && focus) return { ...failure, ...atStep(run, NOTHING_SELECTED, focus), ...(!run.hasEarlierCode && { event }) };
  return opensCode && run.failureLine ? { ...failure, code: { kind: "line", location: run.failureLine } } : failure;
}
