// A selection as the parameters of a URL, so that it survives a reload and can be shared.
import { amended, update } from "./actions.js";
import { modesOf, showsFailure } from "./selection.js";
/** @import { Fields, Selection } from "./selection.js" */
/** @import { TracedRun } from "./traced_run.js" */

/**
 * A parameter that is a whole number below `limit`, or else null.
 * @param {string | null | undefined} text
 */
export function wholeNumber(text, limit = Infinity) {
  const value = Number(text || NaN);
  return Number.isInteger(value) && value >= 0 && value < limit ? value : null;
}

/**
 * Null stands for a parameter that is left out.
 * @param {TracedRun} run
 * @param {Selection} selection
 */
export function toAddress(run, selection) {
  const { cursor, code, event, index } = selection;
  const place = cursor.kind === "step" ? `${cursor.activation}.${cursor.step}` : String(cursor.at);
  const isImplied = cursor.kind === "time" || code?.kind === "step" || (cursor.kind === "event" && cursor.at === event);
  return {
    view: selection.mode, t: cursor.kind === "time" ? cursor.at / 1000 : null, at: isImplied ? null : `${cursor.kind}.${place}`,
    e: event, second: selection.second, write: selection.write, node: selection.node,
    index, group: run.groups[selection.group]?.letter ?? null, shard: selection.shard, tab: selection.tab,
    code: showsFailure(run, selection) ? "failure" : code?.kind === "step" ? place : null, frame: (code?.kind === "step" && code.frame) || null,
    line: code && code.kind !== "step" ? code.location : null, statement: code?.kind === "path" ? code.statement : null, hits: selection.hitLine || null,
  };
}

/**
 * Ignores what the run does not have. An address without a moment keeps that of `selection`.
 * @param {TracedRun} run
 * @param {Selection} selection
 * @param {URLSearchParams} asked
 */
export function fromAddress(run, selection, asked) {
  const event = wholeNumber(asked.get("e"), run.length);
  const time = Number(asked.get("t") || NaN) * 1000;
  const [kind, at, step] = (asked.get("at") ?? `step.${asked.get("code")}`).split(".");
  const position = { activation: Number(at), step: Number(step) };
  const write = wholeNumber(kind === "write" ? at : null, run.variables.at.length);
  const cursorEvent = wholeNumber(kind === "event" ? at : null, run.length);
  const line = asked.get("line");
  const statement = asked.get("statement");
  const node = wholeNumber(asked.get("node"), run.names.length);
  const mode = asked.get("view") ?? (asked.has("from") ? "diagram" : selection.mode);

  let next = update(run, selection, { type: "mode", mode: modesOf(run).find((one) => one === mode) ?? "diagram" });
  /** @param {Partial<Fields>} changes */
  const amend = (changes) => (next = amended(run, next, changes));
  if (event !== null) next = update(run, amend({ code: null }), { type: "event", event });
  if (time >= 0) next = update(run, next, { type: event === null ? "seek" : "moveTo", time });
  if (asked.get("code") === "failure") next = update(run, next, { type: "failure", opensCode: true });
  else if (kind === "step" && run.steps.has(position)) next = update(run, amend({ code: null }), { type: "step", position });
  if (write !== null) amend({ cursor: { kind: "write", at: write } });
  if (cursorEvent !== null) amend({ cursor: { kind: "event", at: cursorEvent } });
  if (asked.has("at")) amend({ code: null });
  if (asked.has("at") || asked.has("code")) amend({ event });
  if (line !== null) amend({ code: statement === null ? { kind: "line", location: line } : { kind: "path", location: line, statement: wholeNumber(statement) ?? -1 } });
  next = update(run, next, { type: "frame", frame: wholeNumber(asked.get("frame")) ?? 0 });
  return amend({
    second: wholeNumber(asked.get("second"), run.length), write: wholeNumber(asked.get("write"), run.variables.at.length),
    // Only a whole address says that no node is selected.
    node: node !== null && run.isSelectable(node) ? node : asked.has("tab") ? null : next.node,
    index: wholeNumber(asked.get("index")), group: Math.max(run.groups.findIndex(({ letter }) => letter === asked.get("group")), 0),
    shard: wholeNumber(asked.get("shard")) ?? (asked.has("tab") ? null : next.shard), hitLine: asked.get("hits") ?? "",
    tab: /** @type {const} */ (["story", "messages", "events"]).find((tab) => tab === asked.get("tab")) ?? next.tab,
  });
}
