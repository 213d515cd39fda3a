// The keyboard shortcuts: one table, from which the help is also drawn.
import { byId, field, html } from "./dom.js";
import { locationOf, modesOf, positionOf } from "./model/selection.js";
import { stepBy } from "./stepping.js";
import { words } from "./words.js";
/** @import { UserAction } from "./model/actions.js" */
/** @import { Page } from "./page.js" */

/**
 * @typedef {object} Binding
 * @property {string[]} keys Such as `x`, `Shift+x` or `Control+ArrowLeft`.
 * @property {string} help
 * @property {(page: Page, index: number) => unknown} press `index` is that of the key.
 */

/** @type {(action: (direction: number) => UserAction) => Binding["press"]} For a pair of keys, of which the first goes backwards. */
const backOrForth = (action) => (page, index) => page.dispatch(action(index === 0 ? -1 : 1));

/** @type {(unit?: string) => Binding["press"]} */
const stepping = (unit) => (page, index) => stepBy(page, index === 0 ? -1 : 1, unit);

/** @type {(page: Page, selector: string) => void} Focuses a control of the event list. */
function focusFilter(page, selector) {
  page.dispatch({ type: "tab", tab: "events" });
  const control = /** @type {HTMLElement} */ (document.querySelector(selector));
  control.closest("details")?.setAttribute("open", "");
  control.focus();
}

/** @type {Binding[]} */
const KEYS = [
  { keys: [",", "."], help: words.help.into, press: backOrForth((direction) => ({ type: "nextStep", kind: "into", direction })) },
  { keys: ["<", ">"], help: words.help.over, press: backOrForth((direction) => ({ type: "nextStep", kind: "over", direction })) },
  { keys: ["u", "o"], help: words.help.out, press: backOrForth((direction) => ({ type: "nextStep", kind: "out", direction })) },
  { keys: ["w"], help: words.help.trigger, press: (page) => {
    const position = page.run.steps.triggerOf(positionOf(page.selection));
    if (position) page.dispatch({ type: "step", position });
  } },
  { keys: ["g"], help: words.help.find, press: () => byId("find").focus() },
  { keys: ["r"], help: words.help.hits, press: (page) => page.dispatch({ type: "listHits", location: locationOf(page.run, page.selection) }) },
  { keys: ["a", "d"], help: words.help.hit, press: backOrForth((direction) => ({ type: "nextHit", direction, isOnSameNode: false })) },
  { keys: ["Shift+a", "Shift+d"], help: words.help.ownHit, press: backOrForth((direction) => ({ type: "nextHit", direction, isOnSameNode: true })) },
  { keys: ["Space", "k"], help: words.help.play, press: (page) => page.togglePlayback() },
  { keys: ["v"], help: words.help.view, press: (page) => {
    const modes = modesOf(page.run);
    page.dispatch({ type: "mode", mode: modes[modes.indexOf(page.selection.mode) + 1] ?? modes[0] });
  } },
  { keys: [..."0123456789"], help: words.help.node, press: (page, index) => byId("nodes").querySelectorAll("button")[index]?.click() },
  { keys: ["ArrowLeft", "ArrowRight"], help: words.help.unit, press: stepping() },
  { keys: ["Shift+ArrowLeft", "Shift+ArrowRight"], help: words.help.message, press: stepping("message") },
  { keys: ["Control+ArrowLeft", "Control+ArrowRight"], help: words.help.change, press: stepping("change") },
  { keys: ["p", "n"], help: words.help.fault, press: stepping("faultOrCheck") },
  { keys: ["x"], help: words.help.failure, press: (page) => page.dispatch({ type: "failure" }) },
  { keys: ["Shift+x"], help: words.help.code, press: (page) => page.dispatch({ type: "failure", opensCode: true }) },
  { keys: ["c"], help: words.help.cause, press: (page) => page.dispatch({ type: "event", event: page.run.cause[page.selection.event ?? -1] }) },
  { keys: ["e"], help: words.help.effect, press: (page) => stepBy(page, 1, "effect") },
  { keys: ["+", "=", "-"], help: words.help.zoom, press: (page, index) => page.diagram.zoom(index < 2 ? 0.5 : 2) },
  { keys: ["*"], help: words.help.fit, press: (page) => page.diagram.zoom(Infinity) },
  { keys: ["[", "]"], help: words.help.pan, press: (page, index) => page.diagram.pan(index === 0 ? -0.25 : 0.25) },
  { keys: ["i"], help: words.help.index, press: (page) => focusFilter(page, "#index") },
  { keys: ["/"], help: words.help.search, press: (page) => focusFilter(page, "#search") },
  { keys: ["f"], help: words.help.filter, press: (page) => focusFilter(page, page.run.servers > 0 ? "#classes input" : "#lostOnly") },
  { keys: ["l"], help: words.help.list, press: (page) => focusFilter(page, "#events") },
  { keys: ["Escape"], help: words.help.back, press: (page) => page.dispatch({ type: "back" }) },
  { keys: ["?"], help: words.help.help, press: () => byId("help").showPopover() },
];

/**
 * A key with the modifiers that tell it from others. Whether a symbol needs Shift depends on the layout.
 * @param {KeyboardEvent} event
 */
function nameOfKey({ key, shiftKey, ctrlKey, altKey, metaKey }) {
  const isArrow = key.startsWith("Arrow");
  // macOS reserves Control with an arrow. Elsewhere, Alt with an arrow leaves the page.
  if (altKey && isArrow && navigator.userAgent.includes("Macintosh")) return `Control+${key}`;
  if (altKey || metaKey) return "";
  const name = key === " " ? "Space" : key.length === 1 ? key.toLowerCase() : key;
  return `${ctrlKey ? "Control+" : ""}${shiftKey && (isArrow || /^[a-z]$/.test(name)) ? "Shift+" : ""}${name}`;
}

/** @param {string[]} keys */
function keyCaps(keys) {
  const caps = keys.length > 3 ? [keys[0], "…", keys.at(-1) ?? ""] : [...new Set(keys.flatMap((key) => key.split(/\+(?=.)/)))];
  return caps.map((cap) => html("kbd", {}, { ArrowLeft: "←", ArrowRight: "→", Control: "Ctrl", Escape: "Esc" }[cap] ?? cap));
}

/** @param {Page} page */
export function listenToKeys(page) {
  const table = [...KEYS, ...(page.host.keys ?? [])];
  /** @type {Map<string, () => unknown>} */
  const bound = new Map();
  for (const { keys, press } of table) {
    for (const [index, key] of keys.entries()) {
      if (bound.has(key)) throw new Error(`the key ${key} has two meanings`);
      bound.set(key, () => press(page, index));
    }
  }
  const rows = [...table, { keys: ["Shift"], help: words.help.compare }];
  byId("shortcuts").append(...rows.map(({ keys, help }) => html("div", {}, html("dt", {}, ...keyCaps(keys)), html("dd", {}, help))));

  // Space activates a control only if the keyboard focused it. After a click on Crash, it must not restart the server.
  let isTabbing = false;
  addEventListener("pointerdown", () => (isTabbing = false));
  addEventListener("keydown", (event) => {
    const target = /** @type {HTMLElement} */ (event.target);
    const key = nameOfKey(event);
    isTabbing ||= key === "Tab";
    if (document.querySelector(":popover-open")) return;
    // A menu that the pointer has used keeps the focus, but not the keys.
    if (target.matches("input:not([type=range], [type=checkbox]), textarea") || (isTabbing && target.matches("select"))) return key === "Escape" && target.blur();
    const scrollsListing = target.matches("pre") && (key === "Space" || event.key.startsWith("Arrow"));
    const activatesControl = key === "Space" && target.matches(isTabbing ? "button, summary, [type=checkbox]" : "[type=checkbox]");
    const isDisabled = event.key.length === 1 && key !== "Space" && !field("singleKeys").checked;
    if (scrollsListing || activatesControl || isDisabled || !bound.has(key)) return;
    event.preventDefault();
    bound.get(key)?.();
  });
  // Firefox activates a button when Space is released.
  addEventListener("keyup", (event) => event.key === " " && !isTabbing && event.target instanceof HTMLButtonElement && event.preventDefault());
}
