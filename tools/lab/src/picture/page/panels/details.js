// Explains the selected event: what it changed and by which rule, what caused it, and how it relates to a second one.
import { button, html } from "../dom.js";
import { ROLES, WHAT } from "../model/file.js";
import { pathOf } from "../model/selection.js";
import { say, words } from "../words.js";
import { writeInWords } from "./listing.js";
/** @import { Run } from "../model/run.js" */
/** @import { Page } from "../page.js" */

/** The most writes that are listed for an event. */
const WRITES_MAX = 12;

/** @param {Page} page */
export function details(page) {
  const { run, view } = page;
  const { event, second } = page.selection;
  if (event === null) return [html("p", { class: "hint" }, words.noEvent)];
  /** @param {number} target */
  const link = (target) => button(run.inWords(target), () => page.dispatch({ type: "event", event: target }), { class: "link" });
  /** @type {HTMLElement[]} */
  const parts = [html("p", {}, html("small", {}, `${view.timeInWords(run.at[event])} `), html("b", {}, run.inWords(event)))];
  if (second !== null) parts.push(html("p", {}, link(second)), html("p", {}, view.relation));
  const hasPath = run.steps.ofEvent(event) !== undefined || pathOf(run, { write: null, event }).lines.length > 0;
  const origin = hasPath || run.variables.locations.get(event) ? event : run.sending[event];
  const location = run.variables.locations.get(origin);
  const label = hasPath ? words.stepThrough : location && html("code", {}, location);
  if (label) parts.push(html("p", {}, button(label, () => page.dispatch({ type: "codeOfEvent", event: origin }), { class: "link" })));
  for (const write of run.variables.causedBy(event).slice(-WRITES_MAX)) {
    parts.push(html("p", {}, button(html("code", {}, writeInWords(run.variables.describe(write))), () => page.dispatch({ type: "write", write }), { class: "link" })));
  }
  // Any change on the way to a violation may be the mistake, so no rule is cited to justify it.
  const isSuspect = run.verdict?.chain.includes(event) || run.verdict?.told.some(([told]) => told === event);
  for (const { server, what, old, value, first, rule } of run.changesOf(event)) {
    const entries = value < first ? say(words.logGone, { first, last: old }) : say(words.logNew, { first, last: value });
    const change = what === WHAT.LOG ? entries : [old, value].map((one) => valueInWords(run, server, what, one)).join(" → ");
    const isInferred = what !== WHAT.UP && what !== WHAT.LINKS && !run.variables.isExact(server, what);
    parts.push(html("p", {}, html("b", {}, `${words.what[what]} ${change}`), isInferred ? words.inferredMark : "", rule && !isSuspect ? `: ${words.rules[rule]}` : ""));
  }
  parts.push(...aboutOperation(run, event));
  // Only a message's arrival or loss has a cause that is certain.
  const mark = run.sending[event] === event ? words.inferredMark : "";
  if (run.cause[event] >= 0) parts.push(html("p", {}, `${words.reason}${mark}: `, link(run.cause[event])));
  if (run.verdict?.elsewhere?.[0] === event) parts.push(html("p", {}, words.elsewhere), html("code", {}, run.verdict.elsewhere[1]));
  return parts;
}

/**
 * @param {Run} run
 * @param {number} node
 * @param {number} what
 * @param {number} value
 */
export function valueInWords(run, node, what, value) {
  if (what === WHAT.ROLE) return words[ROLES[value]];
  if (what === WHAT.UP) return value ? words.up : words.down;
  if (what === WHAT.VOTE) return value < 0 ? "–" : run.peerName(node, value);
  if (what === WHAT.LINKS) return [...value.toString(2)].reverse().flatMap((bit, id) => (bit === "1" ? run.peerName(node, id) : [])).join(" ") || "–";
  return value < 0 ? words.unknown : String(value);
}

/**
 * The checker's result for the operation that an event invokes or completes.
 * @param {Run} run
 * @param {number} event
 */
function aboutOperation({ file: { operations, orders } }, event) {
  const operation = operations.find((one) => one.called === event || one.returned === event);
  if (!operation) return [];
  const parts = operation.is_proof ? [html("p", { class: "bad" }, words.proof)] : [];
  if (orders.length === 0) return parts;
  if (operation.order === null) return [...parts, html("p", {}, words.unexplained)];
  const order = orders[operation.order];
  const place = order.operations.indexOf(operation.number);
  const [before, after] = [place - 1, place].map((one) => JSON.stringify(order.values[one] ?? ""));
  return [...parts, html("p", {}, say(words.explained, { place: place + 1, count: order.operations.length, before, after }))];
}
