// The buttons that add actions to a scenario.
import { button, byId, html, render } from "../../lab/src/picture/page/dom.js";
import { leaderOf } from "../../lab/src/picture/page/model/cluster.js";
import { WHAT } from "../../lab/src/picture/page/model/file.js";
import { say } from "../../lab/src/picture/page/words.js";
import { CallerControls, isController } from "./caller_controls.js";
import { COMMANDS, VALUES, actionsAfter, firstUnused } from "./scenario.js";
import { playWords } from "./words.js";
/** @import { Attributes } from "../../lab/src/picture/page/dom.js" */
/** @import { Binding } from "../../lab/src/picture/page/keys.js" */
/** @import { Client } from "../../lab/src/picture/page/model/clients.js" */
/** @import { Server } from "../../lab/src/picture/page/model/cluster.js" */
/** @import { Outcome } from "../../lab/src/picture/page/model/file.js" */
/** @import { Page } from "../../lab/src/picture/page/page.js" */
/** @import { ScenarioSession } from "./scenario_session.js" */

/** @type {(node: Server | Client, peer: Server) => string} */
export const linkAction = ({ name, isCutFrom }, peer) => `${isCutFrom[peer.id] ? "heal" : "cut"} ${name} ${peer.name}`;

/** @type {(help: string, ...keys: string[]) => Binding} Each key presses the button that names it, if that is shown. */
const pressing = (help, ...keys) => ({
  keys, help, press: (_, index) => [...document.querySelectorAll("button")].find((one) => one.ariaKeyShortcuts === keys[index] && one.checkVisibility())?.click(),
});

export const ACTION_KEYS = [
  pressing(playWords.help.submit, "Shift+s"), pressing(playWords.help.crash, "Shift+c"), pressing(playWords.help.pause, "Shift+p"),
  pressing(playWords.help.isolate, "Shift+i"), pressing(playWords.help.timeout, "Shift+t"), pressing(playWords.help.heal, "Shift+h"),
  pressing(playWords.help.undo, "z", "y"),
];

export class Controls {
  /** The name of the selected node. */
  name = "";
  command = html("input", { "aria-label": playWords.command, maxlength: 30, autocomplete: "off" });
  form = html("form", { class: "row" }, this.command, html("button", { class: "primary", "aria-keyshortcuts": "Shift+s" }, playWords.submit));
  key = html("input", { "aria-label": playWords.key, placeholder: playWords.key, maxlength: 30, size: 4 });
  value = html("input", { "aria-label": playWords.value, placeholder: playWords.value, maxlength: 30, size: 12 });
  expected = html("input", { "aria-label": playWords.expected, placeholder: playWords.expected, maxlength: 30, size: 8 });
  verbs = ["Put", "Append", "Get", "Swap"].map((verb) => button(verb, () => this.invoke(verb.toLowerCase()), { class: "primary" }));
  operations = html("div", { class: "stack" }, html("div", { class: "row" }, this.key, this.expected, this.value), html("div", { class: "row" }, ...this.verbs));
  callers = new CallerControls(this);
  faults = html("div", { class: "stack" });
  element = html("div", { id: "controls", class: "stack" }, this.form, this.operations, this.faults);
  hint = html("p", { id: "hint", class: "hint" });

  /** @param {ScenarioSession} session */
  constructor(session) {
    this.session = session;
    this.form.addEventListener("submit", (event) => {
      event.preventDefault();
      const { name, command: { value } } = this;
      session.act((outcome) => `submit ${name} ${JSON.stringify(value || firstUnused(COMMANDS, outcome))}`);
      this.form.reset();
    });
    byId("state").prepend(this.element);
    byId("views").after(this.hint);
  }

  /** @param {string} verb */
  invoke(verb) {
    const [name, key, value] = [this.name, this.key.value, this.value.value];
    const expected = verb === "swap" ? [this.expected.value] : [];
    this.session.act((outcome) => {
      const operands = verb === "get" || this.value.hidden ? [key] : [key, ...expected, value || firstUnused(VALUES, outcome)];
      return [verb, name, ...operands.map((text) => JSON.stringify(text))].join(" ");
    });
    this.value.value = "";
  }

  /**
   * @param {string} label
   * @param {string} action
   * @param {Attributes} [attributes]
   */
  button(label, action, attributes) {
    return button(label, () => this.session.act(() => action), { ...attributes, pointerenter: () => this.session.prefetch(action) });
  }

  /**
   * @param {string} name
   * @param {string} label
   * @param {string} verb
   * @param {string | false} key
   */
  fault(name, label, verb, key, disabled = false) {
    return this.button(label, `${verb} ${name}`, { "aria-label": `${label} ${name}`, "aria-keyshortcuts": key && `Shift+${key}`, disabled });
  }

  /**
   * @param {Page} page
   * @param {Outcome} outcome
   */
  draw({ node, run, time, selection, state: { servers, clients } }, outcome) {
    const { supports, actions, header: { system, features = [] } } = outcome;
    /** @param {string} feature */
    const has = (feature) => features.includes(feature);
    this.name = run.names[node];
    this.hint.textContent = actionsAfter(outcome, time).length > 0 ? playWords.branchHint : selection.mode === "shards" ? playWords.protocolHint : playWords.hint;
    // The source panel needs the room.
    this.element.hidden = !this.session.canAct || selection.code !== null;
    this.hint.hidden = this.element.hidden;
    const client = clients.find((one) => one.node === node);
    const hasCuts = [...servers, ...clients].some((one) => one.isCutFrom.includes(true));
    this.form.hidden = !supports.submit || !has("commands");
    this.operations.hidden = !has("gets") || !client || isController(client) || client.status === "crashed";
    this.value.hidden = this.verbs[0].hidden = !has("chosen_values");
    this.expected.hidden = this.verbs[3].hidden = !has("swaps");
    if (client) {
      this.key.defaultValue = actions.findLast(({ key }) => key)?.key ?? (system === "sharded" ? "k7" : "k");
      render(this.faults, [client.name, client.status, client.isCutFrom, hasCuts, features, run.groups], () => (client.name === "resource" ? [] : [
        ...this.callers.rows(client, has, run.groups.map(({ letter }) => letter)),
        system === "sharded" ? "" : this.links(client, servers, hasCuts),
      ]));
      return;
    }
    const server = servers[node - servers[0].node];
    const { name, status, isCutFrom, areTimersHeld } = server;
    this.command.placeholder = say(status === "leader" ? playWords.commandFor : playWords.onlyLeader, { name });
    const peers = servers.filter((peer) => peer !== server);
    const isDown = status === "crashed";
    const canRestart = supports.restart && has("restarts");
    const isVoter = server.membership === "voter";
    const hasLeader = leaderOf(servers) !== undefined;
    const limits = [
      !supports.submit && playWords.needs2B, !canRestart && playWords.needs2C,
      !supports.standard_messages && !run.variables.isExact(node, WHAT.LOG) && playWords.customMessages,
    ].filter(Boolean).join("");
    /** @type {(label: string, verb: string, key: string | false, disabled?: boolean) => HTMLElement} */
    const fault = (...parts) => this.fault(name, ...parts);
    render(this.faults, [name, status, isCutFrom, areTimersHeld, hasCuts, limits, features, isVoter, hasLeader], () => [
      !has("read_index") ? "" : html("div", { class: "row" },
        this.button(playWords.read, `read ${name}`, { disabled: isDown || status === "paused" }),
        has("membership") ? this.button(say(isVoter ? playWords.removeServer : playWords.addServer, server), `${isVoter ? "remove" : "add"} ${name}`, { disabled: !hasLeader }) : ""),
      html("div", { class: "row" },
        isDown && canRestart ? fault(playWords.restart, "restart", "c") : fault(playWords.crash, "crash", "c", isDown),
        status === "paused" ? fault(playWords.resume, "resume", "p") : fault(playWords.pause, "pause", "p", isDown),
        peers.every(({ id }) => isCutFrom[id]) ? fault(playWords.reconnect, "heal", "i") : fault(playWords.isolate, "isolate", "i"),
        fault(playWords.timeout, "timeout", "t", status !== "follower" && status !== "candidate")),
      html("div", { class: "row" },
        areTimersHeld ? fault(playWords.releaseTimers, "release timers", false) : fault(playWords.holdTimers, "hold timers", false),
        canRestart ? this.button(playWords.crashOnSave, `after ${name} saves crash ${name}`, { disabled: isDown }) : ""),
      this.links(server, peers, hasCuts),
      limits && html("p", { class: "hint" }, limits),
    ]);
  }

  /**
   * @param {Server | Client} node
   * @param {Server[]} peers
   * @param {boolean} hasCuts
   */
  links(node, peers, hasCuts) {
    return html("div", { class: "row" },
      html("span", { class: "hint" }, playWords.linkTo),
      ...peers.map((peer) => this.button(peer.name, linkAction(node, peer), {
        "data-cut": node.isCutFrom[peer.id], "aria-label": say(node.isCutFrom[peer.id] ? playWords.healLink : playWords.cutLink, peer),
      })),
      this.button(playWords.healAll, "heal", { "aria-keyshortcuts": "Shift+h", disabled: !hasCuts }));
  }

  /**
   * @param {string} name
   * @param {string} status
   * @param {boolean} hasCopies If so, each row's buttons act only on that row.
   */
  forMessage(name, status, hasCopies) {
    const verbs = /** @type {const} */ ({ moving: ["drop", "hold", "duplicate", "deliver"], held: ["drop", "deliver"] })[status] ?? [];
    const which = !hasCopies ? "" : status === "held" ? "copy " : "original ";
    return verbs.map((verb) => this.button(playWords[verb], `${verb} ${verb === "drop" || verb === "deliver" ? which : ""}${name}`));
  }
}
