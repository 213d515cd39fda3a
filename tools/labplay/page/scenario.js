// Edits a scenario's text line by line, which preserves its comments. Only `labscenario` parses it.
/** @import { Outcome, ScenarioAction } from "../../lab/src/picture/page/model/file.js" */

/** A run grows by this much when it is about to end, up to the format's limit. In microseconds. */
const EXTENSION = 5e6;
export const DURATION_MAX = 300e6;

/** @type {(text: string, actions: ScenarioAction[]) => string} */
export const withoutActions = (text, actions) =>
  text.split("\n").filter((_, place) => !actions.some(({ line }) => line === place + 1)).join("\n");

/**
 * Extends the run if it would end soon after `time`.
 * @param {string} text
 * @param {Outcome} outcome
 * @param {number} time
 */
export function withRoomAfter(text, { header }, time) {
  if ((header.start_us ?? 0) + header.duration_us - time > EXTENSION / 2) return text;
  const setting = `duration ${Math.min(header.duration_us + EXTENSION, DURATION_MAX) / 1e6}s`;
  const old = /^[ \t]*duration\s[^#\n]*[^\s#]/im;
  return old.test(text) ? text.replace(old, setting) : `${text.trimEnd()}\n${setting}\n`;
}

/** @type {(outcome: Outcome, time: number) => ScenarioAction[]} */
export const actionsAfter = ({ actions }, time) => actions.filter(({ due_us }) => due_us > time);

/**
 * Adds an action at `time`. This starts a new branch, so all later actions are removed.
 * @param {string} text
 * @param {Outcome} outcome
 * @param {number} time
 * @param {string} action
 */
export function withAction(text, outcome, time, action) {
  const past = withoutActions(text, actionsAfter(outcome, time));
  return `${withRoomAfter(past, outcome, time).trimEnd()}\nat ${(time - (outcome.header.start_us ?? 0)) / 1e6}s ${action}\n`;
}

/** The default commands for Raft. */
export const COMMANDS = [..."abcdefghijklmnopqrstuvwxyz"];

/** The default values for clients. A report can locate a value in the logs only if it has at least seven bytes. */
export const VALUES = ["apples,", "bananas,", "cherries,", "grapes,", "lemons,", "mangoes,", "oranges,", "peaches,"];

/**
 * The first of `choices` that the scenario does not contain yet. Once all are taken, they are numbered.
 * @param {string[]} choices
 * @param {Outcome} outcome
 */
export function firstUnused(choices, { actions }) {
  for (let number = 0; ; number++) {
    const choice = choices[number % choices.length].replace(/\w+/, (word) => word + (Math.floor(number / choices.length) || ""));
    if (!actions.some(({ command }) => command === choice)) return choice;
  }
}
