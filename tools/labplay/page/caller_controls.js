// The buttons for a client or a controller. The table of stages says which calls and faults a scenario has.
import { button, html } from "../../lab/src/picture/page/dom.js";
import { playWords } from "./words.js";
/** @import { Client } from "../../lab/src/picture/page/model/clients.js" */
/** @import { Controls } from "./controls.js" */

/** @param {Client} caller */
export const isController = ({ name }) => name.startsWith("K");

export class CallerControls {
  keys = html("input", { "aria-label": playWords.keysOfTransaction, value: "k0 k7", maxlength: 60, size: 8 });

  /** @param {Controls} controls */
  constructor(controls) {
    this.controls = controls;
  }

  /**
   * @param {Client} caller
   * @param {(feature: string) => boolean} has
   * @param {string[]} groups
   */
  rows(caller, has, groups) {
    const { name, status } = caller;
    const { controls } = this;
    const isDown = status === "crashed";
    const mayCrash = has(isController(caller) ? "controller_crashes" : "client_crashes");
    if (isController(caller) && !(has("migrations") && (mayCrash || name === "K0"))) return [html("p", { class: "hint" }, playWords.idleController)];
    const calls = isController(caller) ? this.changes(name, mayCrash, groups) : has("transactions") ? this.transactions(name) : has("locking") ? this.lock(name) : "";
    return [isDown ? "" : calls, !has("client_pauses") ? "" : html("div", { class: "row" },
      !mayCrash ? "" : isDown ? controls.fault(name, playWords.restart, "restart", "c") : controls.fault(name, playWords.crash, "crash", "c"),
      status === "paused" ? controls.fault(name, playWords.resume, "resume", "p") : controls.fault(name, playWords.pause, "pause", "p", isDown))];
  }

  /** @param {string} name */
  lock(name) {
    return html("div", { class: "row" }, ...playWords.lockCalls.map(([verb, label]) => this.controls.button(label, `${verb} ${name}`, { class: "primary" })));
  }

  /**
   * @param {string} name
   * @param {boolean} canRecover
   * @param {string[]} groups
   */
  changes(name, canRecover, groups) {
    const subsets = Array.from({ length: 2 ** groups.length - 1 }, (_, bits) => groups.filter((_, place) => ((bits + 1) >> place) & 1).join(" "));
    return html("div", { class: "row" }, html("span", { class: "hint" }, playWords.changeTo),
      ...subsets.map((among) => this.controls.button(among, `change ${name} ${among}`, { class: "primary", "aria-label": `${playWords.changeTo} ${among}` })),
      canRecover ? this.controls.button(playWords.recover, `recover ${name}`) : "");
  }

  /** @param {string} name */
  transactions(name) {
    /** @type {(label: string, verb: string) => HTMLElement} */
    const start = (label, verb) => button(label, () => {
      const keys = this.keys.value.match(/\S+/g) ?? ["k0", "k7"];
      this.controls.session.act(() => `transact ${name} ${keys.map((key) => `${verb} ${JSON.stringify(key)}`).join(" ")}`);
    }, { class: "primary" });
    return html("div", { class: "stack" },
      html("div", { class: "row" }, html("span", { class: "hint" }, playWords.keysOfTransaction), this.keys),
      html("div", { class: "row" }, start(playWords.appendToAll, "append"), start(playWords.getAll, "get")));
  }
}
