// The list of a scenario's actions, its editor, and the buttons that open and save it.
import { button, byId, html, iconButton, render, scrollToItem, set, withCode } from "../../lab/src/picture/page/dom.js";
import { REACTION_TIME } from "../../lab/src/picture/page/model/network.js";
import { say, seconds } from "../../lab/src/picture/page/words.js";
import { playWords } from "./words.js";
/** @import { Outcome, ScenarioAction } from "../../lab/src/picture/page/model/file.js" */
/** @import { Page } from "../../lab/src/picture/page/page.js" */
/** @import { ScenarioSession } from "./scenario_session.js" */

export class ScenarioPanel {
  list = html("ol", { id: "actions", class: "list" });
  result = html("p", { id: "result", class: "hint" });
  draft = html("textarea", { id: "text", rows: 16, spellcheck: "false", autofocus: true });
  syntax = html("dl");
  mistake = html("p", { id: "malformed", class: "bad", role: "alert" });

  /** @param {ScenarioSession} session */
  constructor(session) {
    this.session = session;
    this.undo = button(playWords.undo, () => session.restore(session.undoStack, session.redoStack), { "aria-keyshortcuts": "z" });
    this.redo = button(playWords.redo, () => session.restore(session.redoStack, session.undoStack), { "aria-keyshortcuts": "y" });
    this.card = html("div", { id: "scenario", class: "card" },
      html("div", { class: "row" }, html("h2", {}, playWords.scenario), this.undo, this.redo, html("button", { popovertarget: "editor" }, playWords.edit)),
      this.list, this.result);
    this.editor = html("section", { id: "editor", class: "card", popover: true },
      html("div", { class: "stack" },
        html("h2", {}, html("label", { for: "text" }, playWords.text)), set(this.draft, { input: () => session.store() }), this.mistake,
        button(playWords.run, () => session.enqueue(() => session.apply(this.draft.value)), { class: "primary" })),
      html("div", { class: "stack" },
        html("h2", {}, playWords.syntax),
        this.syntax));
    const chooser = html("input", { type: "file", accept: ".scenario", hidden: true, change: () => {
      const file = chooser.files?.[0];
      // Otherwise, choosing the same file again would not count as a change.
      chooser.value = "";
      if (file) session.enqueue(() => session.open(file));
    } });
    byId("menu").prepend(chooser, button(playWords.open, () => chooser.click()), button(playWords.save, () => this.save()));
    this.drawSyntax("raft", []);
    byId("side").append(this.card);
    byId("main").append(this.editor);
  }

  /**
   * @param {NonNullable<Outcome["header"]["system"]>} system
   * @param {string[]} features
   */
  drawSyntax(system, features) {
    const { settings, faults, optional, [system]: own } = playWords.examples;
    const added = Object.entries(optional).flatMap(([feature, lines]) => (features.includes(feature) ? lines : []));
    render(this.syntax, [system, features], () => (system === "sharded" ? own : [...settings, ...own, ...added, ...faults]).flatMap(([line, note]) =>
      [html("dt", {}, html("code", {}, line)), html("dd", { class: "hint" }, ...withCode(note))]));
  }

  /** Waits for the actions that are still running, unless the server is gone, in which case they never finish. */
  save() {
    if (this.session.outage) this.download();
    else this.session.enqueue(async () => this.download());
  }

  download() {
    const href = URL.createObjectURL(new Blob([this.session.text]));
    html("a", { href, download: this.session.name }).click();
    URL.revokeObjectURL(href);
  }

  /**
   * @param {Page} page
   * @param {Outcome} outcome
   */
  draw(page, outcome) {
    const { session, list } = this;
    const { run, time, revision } = page;
    const { system = "raft", features = [] } = outcome.header;
    this.drawSyntax(system, features);
    this.card.hidden = session.todo !== "";
    this.undo.disabled = session.undoStack.length === 0;
    this.redo.disabled = session.redoStack.length === 0;
    render(this.result, revision, () => [
      say(run.verdict ? playWords.fails : playWords.passes, { time: seconds(run.stop) }),
      html("span", {}, say(playWords.identity, { seed: outcome.header.seed, hash: outcome.hash })),
    ]);
    /** @type {(action: ScenarioAction) => number} An action with a trigger fires later than it is due, or waits until the end. */
    const timeOf = ({ at_us, due_us, pending }) => at_us ?? (pending ? Math.max(due_us, run.end) : due_us);
    const actions = [...outcome.actions].sort((one, other) => timeOf(one) - timeOf(other));
    const past = actions.filter((action) => timeOf(action) <= time).length;
    const hint = { raft: session.puzzle ? playWords.quiz.noActions : playWords.noActions, service: playWords.noOperations, lock: playWords.noLockCalls, sharded: playWords.noCalls }[system];
    const isNew = render(list, [revision, past], () => (actions.length === 0 ? [html("li", { class: "hint" }, hint)] : actions.map((action, place) =>
      html("li", { "data-future": place >= past },
        html("button", { type: "button", class: "item", click: () => page.dispatch({ type: "seek", time: timeOf(action) + REACTION_TIME }) },
          html("small", {}, seconds(timeOf(action))),
          html("span", {}, html("code", {}, action.what),
            action.leader === null ? "" : html("small", {}, ` (${run.names[action.leader + 1]})`),
            action.skipped ? html("em", { class: "bad" }, say(playWords.skipped, action)) : "")),
        iconButton("remove", say(playWords.remove, action), () => session.remove(action))))));
    if (isNew) scrollToItem(list, list.children[Math.max(past - 1, 0)]);
  }
}
