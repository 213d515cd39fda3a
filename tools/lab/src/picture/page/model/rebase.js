// Carries a selection over to a new version of its run, after a save or an edit of the scenario.
import { amended, update } from "./actions.js";
import { splitLocation } from "./execution.js";
import { locationOf, momentOf, showsFailure } from "./selection.js";
/** @import { Activation } from "./file.js" */
/** @import { Cursor, Selection } from "./selection.js" */
/** @import { TracedRun } from "./traced_run.js" */

/**
 * What the reader was looking at, if the new run still has it. Otherwise, a test opens at its new failure.
 * @param {TracedRun} old
 * @param {TracedRun} run
 * @param {Selection} selection
 */
export function rebase(old, run, selection) {
  const { node, hitLine, code } = selection;
  const { time } = momentOf(old, selection.cursor);
  const cursor = sameCursor(old, run, selection.cursor);
  const event = sameEvent(old, run, selection.event);
  let next = amended(run, selection, {
    cursor: cursor ?? { kind: "time", at: Math.min(time, run.end) }, event, second: sameEvent(old, run, selection.second), code: null,
    node: node !== null && old.names[node] === run.names[node] && run.isSelectable(node) ? node : null,
    group: selection.group < run.groups.length ? selection.group : 0,
  });
  const wasAtFailure = old.verdict !== null && (showsFailure(old, selection) || (time === old.stop && !code));
  if (run.verdict && !run.scenario && (wasAtFailure || !cursor || !old.verdict)) {
    next = update(run, next, { type: "failure", opensCode: code !== null || !old.verdict });
  } else if (code?.kind === "step" && cursor?.kind === "step") {
    next = amended(run, next, { code: { ...code, frame: 0 } });
  }
  if (code?.kind === "step") next = update(run, next, { type: "frame", frame: code.frame });
  if (code && !next.code) {
    const isOnPath = code.kind === "path" && selection.write === null && event !== null;
    next = update(run, next, { type: isOnPath ? "lineOnPath" : "line", location: movedLine(old, run, locationOf(old, selection)) });
  }
  return update(run, next, { type: "listHits", location: hitLine && movedLine(old, run, hitLine) });
}

/** @type {(old: TracedRun, run: TracedRun, event: number | null) => number | null} */
function sameEvent(old, run, event) {
  if (event === null) return null;
  const isSame = (/** @type {number} */ other) => run.at[other] === old.at[event] && run.inWords(other) === old.inWords(event);
  if (event < run.length && isSame(event)) return event;
  // A new log line shifts the events after it.
  for (let other = run.lastBefore(old.at[event]); other >= 0 && run.at[other] === old.at[event]; other--) if (isSame(other)) return other;
  return null;
}

/** @type {(old: TracedRun, run: TracedRun, cursor: Cursor) => Cursor | null} */
function sameCursor(old, run, cursor) {
  if (cursor.kind === "event") {
    const at = sameEvent(old, run, cursor.at);
    return at === null ? null : { kind: "event", at };
  }
  if (cursor.kind !== "step") {
    const { time } = momentOf(old, cursor);
    return time <= run.end ? { kind: "time", at: time } : null;
  }
  /** @type {(of: TracedRun, like: Activation) => number[]} A thread can run several times in a microsecond. */
  const alike = (of, like) => of.steps.activations.flatMap(({ node, thread, at_us }, index) =>
    (node === like.node && at_us === like.at_us && withoutLines(thread) === withoutLines(like.thread) ? index : []));
  const was = old.steps.activations[cursor.activation];
  const activation = alike(run, was)[alike(old, was).indexOf(cursor.activation)];
  if (activation === undefined) return null;
  /** @type {(of: TracedRun, activation: number, location: string) => number[]} */
  const visits = ({ steps }, activation, location) => [...steps.activations[activation].steps.keys()].filter((step) => steps.locationOf({ activation, step }) === location);
  const location = old.steps.locationOf(cursor);
  const steps = visits(run, activation, movedLine(old, run, location));
  const step = steps[visits(old, cursor.activation, location).indexOf(cursor.step)] ?? steps.at(-1);
  return step === undefined ? null : { kind: "step", activation, step };
}

/** @param {string} thread An unnamed one is known by the line that spawned it, which an edit can move. */
const withoutLines = (thread) => thread.replace(/:\d+/g, "");

/**
 * Where a line is after an edit: at the nearest line with its text, counting from the unchanged end of the file.
 * @param {TracedRun} old
 * @param {TracedRun} run
 * @param {string} location
 */
function movedLine(old, run, location) {
  const { file, line } = splitLocation(location);
  const before = old.sourceOf(location).lines;
  const after = run.sourceOf(location).lines;
  if (!before || !after || before.slice(0, line).every((text, index) => text === after[index])) return location;
  const isBelowEdit = before.slice(line).every((text, index) => text === after[after.length - before.length + line + index]);
  const expected = isBelowEdit ? line + after.length - before.length : line;
  const same = after.flatMap((text, index) => (text.trim() === before[line - 1]?.trim() ? index + 1 : []));
  const [nearest = expected] = same.sort((one, other) => Math.abs(one - expected) - Math.abs(other - expected));
  return `${file}:${Math.max(Math.min(nearest, after.length), 1)}`;
}
