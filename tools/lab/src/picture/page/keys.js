// Stepping through a run, and the keyboard shortcuts.
"use strict";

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
function step(page, direction, unit = field("unit").value) {
  const { run, view, player: { time, moment } } = page;
  if (unit === "round") {
    const steps = run.network.steps();
    return page.seek((direction > 0 ? steps.find((one) => one > time) : steps.findLast((one) => one < time)) ?? time);
  }
  const from = view.event ?? moment.event + Number(direction < 0);
  for (let event = from + direction; event >= 0 && event < run.length; event += direction) {
    if (UNITS[unit](run, event, from) && view.isShown(event)) return page.choose(event);
  }
}

/** @param {Page} page */
function listenToKeys(page) {
  // Space activates a control only if the keyboard focused it. After a click on Crash, it must not restart the server.
  let isTabbing = false;
  addEventListener("pointerdown", () => (isTabbing = false));
  addEventListener("keydown", (event) => {
    const { key, ctrlKey, shiftKey } = event;
    const target = /** @type {HTMLElement} */ (event.target);
    isTabbing ||= key === "Tab";
    // macOS reserves Ctrl with an arrow. Elsewhere, Alt with an arrow leaves the page.
    const isOptionArrow = event.altKey && key.startsWith("Arrow") && navigator.userAgent.includes("Macintosh");
    if ((event.altKey && !isOptionArrow) || event.metaKey || document.querySelector(":popover-open")) return;
    if (target.matches("input:not([type=range], [type=checkbox]), textarea, select")) return key === "Escape" && target.blur();
    // These keys scroll a listing.
    if (target.matches("pre") && (key === " " || key.startsWith("Arrow"))) return;
    const isInList = target.id === "events";
    const direction = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: isInList ? -1 : 0, ArrowDown: isInList ? 1 : 0 }[key];
    const shortcut = field("singleKeys").checked && !ctrlKey && shortcutFor(page, key.toLowerCase(), shiftKey);
    if (direction && shiftKey && page.mode === "cluster") page.seek(page.player.time + (direction * page.run.network.latency) / 2);
    else if (direction) step(page, direction, isInList ? "event" : shiftKey ? "message" : ctrlKey || isOptionArrow ? "change" : undefined);
    else if (key === " " && !target.matches(isTabbing ? "button, summary, [type=checkbox]" : "[type=checkbox]")) page.togglePlayback();
    else if (key === "Escape") page.deselect();
    else if (shortcut) shortcut();
    else return;
    event.preventDefault();
  });
  // Firefox activates a button when Space is released.
  addEventListener("keyup", (event) => event.key === " " && !isTabbing && event.target instanceof HTMLButtonElement && event.preventDefault());
}

/**
 * In the cluster view, the buttons' shortcuts take precedence; in the diagram, navigation does.
 * @param {Page} page
 * @param {string} key
 * @param {boolean} hasShift
 */
function shortcutFor(page, key, hasShift) {
  const { run, view, diagram } = page;
  /** @param {string} selector */
  const focus = (selector) => {
    page.sidebar.open("events");
    const control = /** @type {HTMLElement} */ (document.querySelector(selector));
    control.closest("details")?.setAttribute("open", "");
    control.focus();
  };
  const navigate = {
    k: () => page.togglePlayback(),
    v: () => page.switchTo(page.mode === "cluster" ? "diagram" : "cluster"),
    x: () => (hasShift ? page.goToReportedCode() : page.goToFailure()),
    g: () => byId("find").focus(),
    a: () => page.hitList.step(-1, hasShift),
    d: () => page.hitList.step(1, hasShift),
    n: () => step(page, 1, "faultOrCheck"),
    p: () => step(page, -1, "faultOrCheck"),
    c: () => view.event !== null && run.cause[view.event] >= 0 && page.choose(run.cause[view.event]),
    e: () => step(page, 1, "effect"),
    "+": () => diagram.zoom(0.5),
    "=": () => diagram.zoom(0.5),
    "-": () => diagram.zoom(2),
    0: () => diagram.zoom(Infinity),
    "[": () => diagram.pan(-0.25),
    "]": () => diagram.pan(0.25),
    i: () => focus("#index"),
    "/": () => focus("#search"),
    f: () => focus(run.servers > 0 ? "#classes input" : "#lostOnly"),
    l: () => focus("#events"),
    "?": () => byId("help").showPopover(),
  }[key];
  /** @param {string} shortcut */
  const buttonFor = (shortcut) => [...document.querySelectorAll("button")].find((one) => one.ariaKeyShortcuts === shortcut && one.checkVisibility());
  const control = (hasShift && buttonFor(`Shift+${key}`)) || buttonFor(key);
  const click = control && (() => control.click());
  return page.mode === "cluster" ? click ?? navigate : navigate ?? click;
}
