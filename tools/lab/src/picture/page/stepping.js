// Steps through a run by events, messages, faults and other units.
import { field } from "./dom.js";
import { KIND } from "./model/file.js";
/** @import { Run } from "./model/run.js" */
/** @import { Page } from "./page.js" */

const FAULTS = [KIND.CRASHED, KIND.STARTED, KIND.FAULT, KIND.NETWORK, KIND.LOST, KIND.STALLED];

/** @type {Record<string, (run: Run, event: number, from: number) => boolean>} The events at which each unit stops. */
const UNITS = {
  event: () => true,
  message: (run, event) => run.kind[event] === KIND.RECEIVED || run.kind[event] === KIND.LOST,
  change: (run, event) => run.firstChange[event] > 0,
  fault: (run, event) => FAULTS.includes(run.kind[event]),
  check: (run, event) => run.kind[event] === KIND.CHECKED || event === run.violation,
  faultOrCheck: (...position) => UNITS.fault(...position) || UNITS.check(...position),
  effect: (run, event, from) => run.cause[event] === from,
};

/**
 * @param {Page} page
 * @param {number} direction 1 or -1
 */
export function stepBy(page, direction, unit = field("unit").value) {
  const { run, view, time } = page;
  if (unit === "round") {
    const steps = run.network.steps();
    return page.dispatch({ type: "seek", time: (direction > 0 ? steps.find((one) => one > time) : steps.findLast((one) => one < time)) ?? time });
  }
  if (unit === "protocol") return stepThroughProtocol(page, direction);
  const from = page.selection.event ?? page.state.moment.event + Number(direction < 0);
  for (let event = from + direction; event >= 0 && event < run.length; event += direction) {
    if (UNITS[unit](run, event, from) && view.isShown(event)) return page.dispatch({ type: "event", event });
  }
}

/**
 * Stops while the next message of a migration, a commit or a scenario's operation is in flight.
 * It and its caller are then selected, ready for a fault.
 * @param {Page} page
 * @param {number} direction
 */
function stepThroughProtocol(page, direction) {
  const { run, time } = page;
  const { steps: protocol = [], operations = [] } = run.file.protocol ?? {};
  const steps = run.scenario ? [...protocol, ...operations].sort((one, other) => one - other) : protocol;
  /** @param {number} event */
  const stopAt = (event) => run.at[event] + Math.round(run.network.latency * 0.4);
  const event = direction > 0 ? steps.find((one) => stopAt(one) > time) : steps.findLast((one) => stopAt(one) < time);
  if (event === undefined) return page.dispatch({ type: "seek", time: direction > 0 ? run.end : 0 });
  const caller = run.kind[event] === KIND.REQUEST ? run.node[event] : run.other[event];
  page.dispatch({ type: "seek", time: stopAt(event) });
  if (run.isSelectable(caller)) page.dispatch({ type: "node", node: caller });
  page.dispatch({ type: "message", event });
}
