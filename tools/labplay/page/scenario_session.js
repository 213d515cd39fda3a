// A session with a scenario. It owns the scenario's text, and has it executed anew after every edit and every build.
import { reducedMotion } from "../../lab/src/picture/page/dom.js";
import { ROLES } from "../../lab/src/picture/page/model/file.js";
import { REACTION_TIME } from "../../lab/src/picture/page/model/network.js";
import { TracedRun } from "../../lab/src/picture/page/model/traced_run.js";
import { Page, fragment } from "../../lab/src/picture/page/page.js";
import { say, seconds } from "../../lab/src/picture/page/words.js";
import { ACTION_KEYS, Controls, linkAction } from "./controls.js";
import { findLackOfProgress } from "./progress.js";
import { PuzzlePanel } from "./puzzle.js";
import { DURATION_MAX, actionsAfter, withAction, withRoomAfter, withoutActions } from "./scenario.js";
import { ScenarioPanel } from "./scenario_panel.js";
import { Session, request } from "./session.js";
import { playWords } from "./words.js";
/** @import { Outcome, ScenarioAction } from "../../lab/src/picture/page/model/file.js" */
/** @import { Status } from "../../lab/src/picture/page/panels/header.js" */
/** @import { About } from "./session.js" */

/** @typedef {{text: string, time: number}} Revision */

/** The number of undo and redo steps that survive a reload. Browsers limit their storage. */
const STORED_REVISIONS = 15;

export class ScenarioSession extends Session {
  text = "";
  /** @type {string | null} The text that the server last supplied. */
  original = null;
  /** @type {Revision[]} */
  undoStack = [];
  /** @type {Revision[]} */
  redoStack = [];
  /** While the page plays the recorded election, the `todo!` that the student's code reached. */
  todo = "";
  /** @type {ReturnType<typeof findLackOfProgress>} */
  lackOfProgress = null;
  /** @type {{text: string, result: Promise<string>, isDone: boolean} | null} See `prefetch`. */
  prefetched = null;
  /** The number of later actions that the last edit has discarded. */
  discarded = 0;
  whileOffline = playWords.saveWorks;
  keys = ACTION_KEYS;
  controls = new Controls(this);
  panel = new ScenarioPanel(this);

  /** @param {About} about */
  constructor(about) {
    super(about);
    this.name = about.name ?? "cluster.scenario";
    this.puzzle = about.quiz && new PuzzlePanel(this, about.quiz);
    this.storageKey = `raftlab ${this.name}`;
    try {
      const { draft = "", ...state } = JSON.parse(sessionStorage.getItem(this.storageKey) ?? "{}");
      Object.assign(this, state);
      this.panel.draft.value = draft;
    } catch {
      // Storage is disabled; see `store`.
    }
  }

  /** @returns {Status} */
  get status() {
    const status = super.status;
    return { ...status, scenario: this.name, isStale: status.isStale || this.todo !== "" };
  }

  /** Keeps the work across a reload. If the browser does not allow that, it asks before leaving instead. */
  store() {
    const { name, text, original } = this;
    const [undoStack, redoStack] = [this.undoStack, this.redoStack].map((stack) => stack.slice(-STORED_REVISIONS));
    try {
      sessionStorage.setItem(this.storageKey, JSON.stringify({ name, text, original, undoStack, redoStack, draft: this.panel.draft.value }));
    } catch {
      window.onbeforeunload = (event) => event.preventDefault();
    }
  }

  /** @param {() => Promise<unknown>} task */
  enqueue(task) {
    super.enqueue(() => task().finally(() => this.store()));
  }

  /** No action can precede lab 4's first configuration, or follow a failure or the end of a run with `finish`. */
  get canAct() {
    const { page } = this;
    if (!page || this.todo || page.time < (page.run.scenario?.header.start_us ?? 0)) return false;
    return page.time < page.run.stop || !(page.run.verdict ?? page.run.fired.some(({ verb }) => verb === "finish"));
  }

  /** An edited file replaces the page's text, and Undo brings that back. */
  async refresh() {
    this.prefetched = null;
    // A deleted file leaves the page's text as it is.
    const original = this.build.scenario || this.original === null ? await request("scenario") : this.original;
    const isReplaced = original !== this.original && original !== this.text && (await this.edit(original));
    this.original = original;
    if (!isReplaced) await this.execute(this.text || original);
  }

  /**
   * Executes a scenario and shows it. If it is malformed, opens it in the editor instead, and returns false.
   * @param {string} text
   * @param {number} [time]
   */
  async execute(text, time) {
    const { draft, mistake, editor } = this.panel;
    const outcome = JSON.parse(await (this.prefetched?.text === text ? this.prefetched.result : request("run", { body: text })));
    // A rebuild or a reload must not discard a draft.
    if (outcome.error || text !== this.text) {
      draft.value = text;
      mistake.textContent = outcome.error ? say(playWords.malformed, outcome.error) : "";
      editor.togglePopover(Boolean(outcome.error));
    }
    if (outcome.error) return false;
    if (text !== this.text) this.discarded = 0;
    this.text = text;
    this.show(outcome, time);
    await this.puzzle?.judge(text, outcome);
    return true;
  }

  /**
   * @param {Outcome} outcome
   * @param {number} [time]
   */
  show(outcome, time) {
    if (!outcome.trace) throw new Error(outcome.failure?.report);
    const { sources } = this;
    const own = new TracedRun(outcome.trace, { scenario: outcome, sources });
    const wasExample = this.todo !== "";
    const hasLeader = own.stretches.flat().some(({ role }) => ROLES[role] === "leader");
    /** @type {Outcome | false} */
    const example = outcome.not_started && !hasLeader && outcome.header.system === "raft" && !outcome.header.features?.includes("membership") && Reflect.get(globalThis, "RECORDINGS")?.election;
    this.todo = (example && outcome.failure?.summary) || "";
    const run = example ? new TracedRun(example.trace, { scenario: example, sources }) : own;
    this.lackOfProgress = findLackOfProgress(run);
    // After a reload, the URL has the moment to return to.
    const startsOver = this.page ? wasExample !== Boolean(example) : !fragment().has("view");
    const { start_us = 0 } = outcome.header;
    this.page?.load(run, startsOver ? start_us : time === undefined ? undefined : Math.max(time, start_us));
    this.page ??= new Page(run, this);
    // In lab 4, nothing happens until the reader acts. In a quiz, they first read the change.
    if (startsOver && !this.puzzle && outcome.header.system !== "sharded" && !reducedMotion.matches && !this.page.player.isPlaying) this.page.togglePlayback();
  }

  /**
   * Like `execute`, but can be undone.
   * @param {string} text
   * @param {number} [time]
   */
  async edit(text, time) {
    const before = { text: this.text, time: this.page?.time ?? 0 };
    if (!(await this.execute(text, time))) return false;
    if (before.text) this.undoStack.push(before);
    this.redoStack.length = 0;
    return true;
  }

  /** @param {string} draft */
  async apply(draft) {
    if (!(await this.edit(draft))) return;
    this.panel.mistake.textContent = "";
    this.panel.editor.hidePopover();
  }

  /** @param {File} file */
  async open(file) {
    if (await this.edit(await file.text(), 0)) this.name = file.name;
  }

  /** @param {(outcome: Outcome, page: Page) => string} describe Returns the action, such as `crash S0`. */
  act(describe) {
    this.enqueue(async () => {
      const { page } = this;
      if (!page?.run.scenario || !this.canAct) return;
      const { run: { scenario }, time } = page;
      // The controls must stay with this server, even if it is about to lose its leadership.
      page.dispatch({ type: "node", node: page.node });
      if (await this.edit(withAction(this.text, scenario, time, describe(scenario, page)), time + REACTION_TIME)) this.discarded = actionsAfter(scenario, time).length;
    });
  }

  /**
   * Runs an action while the pointer is on its button, because the run takes most of a click's time.
   * @param {string} action
   */
  prefetch(action) {
    const { page } = this;
    if (!page?.run.scenario || page.player.isPlaying || this.prefetched?.isDone === false) return;
    const text = withAction(this.text, page.run.scenario, page.time, action);
    const prefetched = { text, result: request("run", { body: text }), isDone: false };
    this.prefetched = prefetched;
    Promise.allSettled([prefetched.result]).then(() => (prefetched.isDone = true));
  }

  /** @param {ScenarioAction} action */
  remove({ text, line }) {
    this.enqueue(async () => {
      // A removal that was still pending may have moved the action up.
      const action = this.page?.run.scenario?.actions.findLast((one) => one.text === text && one.line <= line);
      if (action) await this.edit(withoutActions(this.text, [action]));
    });
  }

  /**
   * Undoes or redoes an edit.
   * @param {Revision[]} from
   * @param {Revision[]} to
   */
  restore(from, to) {
    this.enqueue(async () => {
      const revision = from.at(-1);
      if (!revision || !this.page) return;
      this.page.player.stop();
      const current = { text: this.text, time: this.page.time };
      await this.execute(revision.text, revision.time);
      from.pop();
      to.push(current);
    });
  }

  extend() {
    const { page } = this;
    if (!page || !this.canAct || page.run.end >= DURATION_MAX) return false;
    this.enqueue(async () => {
      await this.execute(withRoomAfter(this.text, /** @type {Outcome} */ (page.run.scenario), page.time));
      page.togglePlayback();
    });
    return true;
  }

  /**
   * @param {number} one
   * @param {number} other
   */
  toggleLink(one, other) {
    this.act((_, { state: { servers, clients } }) => {
      const [end] = [...servers, ...clients].filter(({ node }) => node === one);
      return linkAction(end, servers[other - servers[0].node]);
    });
  }

  /**
   * @param {number} sent
   * @param {string} status
   * @param {boolean} hasCopies
   */
  messageActions(sent, status, hasCopies) {
    return this.canAct ? this.controls.forMessage(this.page?.run.network.names.get(sent) ?? "", status, hasCopies) : [];
  }

  notices() {
    const notices = [...super.notices(), ...(this.puzzle?.notices() ?? [])];
    if (this.todo) notices.push({ tone: "", title: playWords.example, text: playWords.writeFirst, output: this.todo });
    if (this.lackOfProgress) {
      const { from, to, symptom } = this.lackOfProgress;
      const link = { label: playWords.show, click: () => this.page?.dispatch({ type: "seek", time: from }) };
      notices.push({ tone: "warning", title: say(playWords.noProgress, { from: seconds(from), to: seconds(to) }), text: symptom + (this.about.quiz?.puzzle ? playWords.quiz.useFinish : ""), link });
    }
    if (this.discarded > 0) {
      const link = { label: playWords.restore, click: () => this.restore(this.undoStack, this.redoStack) };
      notices.push({ tone: "", title: say(playWords.discarded, { count: this.discarded }), link });
    }
    return notices;
  }

  /** @param {Page} page */
  draw(page) {
    const outcome = /** @type {Outcome} */ (page.run.scenario);
    // The page first draws from its constructor.
    this.page = page;
    this.controls.draw(page, outcome);
    this.panel.draw(page, outcome);
    this.puzzle?.draw();
  }
}
