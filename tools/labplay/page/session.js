// The connection to `cargo lab play`. It follows the builds, and shows the latest run of a test, or a trace file.
import { button, byId, html, render } from "../../lab/src/picture/page/dom.js";
import { unpack } from "../../lab/src/picture/page/model/file.js";
import { TracedRun } from "../../lab/src/picture/page/model/traced_run.js";
import { Page } from "../../lab/src/picture/page/page.js";
import { drawHeader } from "../../lab/src/picture/page/panels/header.js";
import { playWords } from "./words.js";
/** @import { Status } from "../../lab/src/picture/page/panels/header.js" */

/**
 * @typedef {object} Quiz What `cargo lab quiz` has changed, and what it knows about its puzzle.
 * @property {number} number
 * @property {{function: string, diff: {kind: "kept" | "removed" | "added", number: number | null, text: string}[]}} change
 * @property {{stage: string, rule: string, verbs: string[], actions: number, scenario: string}} [puzzle]
 *
 * @typedef {{kind: "scenario" | "test" | "trace", name: string | null, options: string, quiz?: Quiz}} About
 * @typedef {{tone: string, title: string, text?: string, output?: string, isFolded?: boolean,
 *   link?: {label: string, click: () => unknown}}} Notice
 */

/** Milliseconds between checks for a new build. */
const POLL_INTERVAL = 300;

/** The statuses with which a proxy reports that it cannot reach the server. */
const GATEWAY_ERRORS = [502, 503, 504];

/** The status with which a later `cargo lab play` on the same port rejects this page's token. */
const FORBIDDEN = 403;

const nextPoll = () => new Promise((resume) => setTimeout(resume, POLL_INTERVAL));

/**
 * A repeated request changes nothing more on the server, so each is repeated until it gets through.
 * @param {string} path
 * @param {{body?: string, onFailure?: () => void}} [options]
 */
export async function request(path, { body, onFailure } = {}) {
  for (;;) {
    const response = await fetch(path, { method: body === undefined ? "GET" : "POST", body }).catch(() => null);
    const text = await response?.text().catch(() => undefined);
    if (response && text !== undefined && !GATEWAY_ERRORS.includes(response.status)) {
      if (response.ok) return text;
      throw new Error(text, { cause: response.status });
    }
    onFailure?.();
    await nextPoll();
  }
}

export class Session {
  /** @type {Page | undefined} Absent until the first run. */
  page;
  /** @type {Map<string, string>} */
  sources = new Map();
  /** `scenario` is the hash of the open file, unless that cannot be read. */
  build = { version: 0, building: true, errors: "", scenario: "", name: "" };
  /** @type {{state: "disconnected" | "expired", text: string} | null} Why the last poll failed. */
  outage = null;
  /** The version of the build whose run the page shows. */
  shownVersion = 0;
  runError = "";
  queue = Promise.resolve();
  /** What the reader can still do without the server. */
  whileOffline = "";
  problems = html("div", { id: "problems", role: "alert" });

  /** @param {About} about */
  constructor(about) {
    this.about = about;
    byId("notices").prepend(this.problems);
  }

  /** @returns {Status} */
  get status() {
    const { about: { kind, options, quiz }, build: { building, errors } } = this;
    // Any code may have recorded a trace file.
    const built = building ? "building" : errors ? "broken" : kind === "trace" && !options ? "recorded" : "running";
    return { code: quiz ? playWords.quiz.changedCode : options.trim(), state: this.outage?.state ?? built, isStale: this.shownVersion !== this.build.version };
  }

  /**
   * Runs tasks one at a time, since each builds on the result of the last.
   * @param {() => Promise<unknown>} task
   */
  enqueue(task) {
    byId("main").ariaBusy = "true";
    const done = this.queue.then(task).then(() => "", (error) => error.message).then((runError) => {
      this.runError = runError;
      this.drawStatus();
      this.page?.render();
      if (this.queue === done) byId("main").ariaBusy = "false";
    });
    this.queue = done;
  }

  async watch() {
    /** @param {Session["outage"]} outage */
    const report = (outage) => {
      this.outage = outage;
      this.drawStatus();
    };
    for (;; await nextPoll()) {
      const { version, scenario } = this.build;
      try {
        this.build = JSON.parse(await request("build", { onFailure: () => report({ state: "disconnected", text: playWords.keepsTrying }) }));
        report(null);
      } catch (error) {
        const { cause, message } = /** @type {Error} */ (error);
        report(cause === FORBIDDEN ? { state: "expired", text: playWords.openNewAddress } : { state: "disconnected", text: message });
      }
      // The quiz has moved on. The address loses its fragment, which has a moment of the old run.
      if (this.about.quiz && this.build.version > 0 && this.build.name !== this.about.name) return location.replace(location.pathname);
      if (this.build.version === 0 || (this.build.version === version && this.build.scenario === scenario)) continue;
      this.enqueue(async () => {
        const { version: fetched } = this.build;
        this.sources = new Map(Object.entries(JSON.parse(await request("sources"))));
        await this.refresh();
        this.shownVersion = fetched;
      });
    }
  }

  /** Called after each build, and after each edit of the open file. */
  async refresh() {
    const run = new TracedRun(await unpack(await request("trace")), { sources: this.sources });
    this.page?.load(run);
    this.page ??= new Page(run, this);
  }

  notices() {
    const { outage, runError, build: { errors } } = this;
    /** @type {Notice[]} */
    const notices = [];
    if (outage) notices.push({ tone: "warning", title: outage.state === "expired" ? playWords.restarted : playWords.unreachable, text: outage.text + this.whileOffline });
    else if (runError) notices.push({ tone: "error", title: playWords.didNotRun, output: runError });
    if (errors) notices.push({ tone: "error", title: playWords.notBuilt, text: this.page && playWords.previousBuild, output: errors, isFolded: Boolean(this.page) });
    return notices;
  }

  drawStatus() {
    drawHeader(this.page?.run, this.status);
    const notices = this.notices();
    // A reader who has opened the errors wants the next build's too.
    const open = this.problems.querySelector("details[open]") !== null;
    render(this.problems, notices, () => notices.map(({ tone, title, text, output, link, isFolded }) => {
      const heading = [html("b", {}, `${title} `), text ?? ""];
      const details = output ? html("pre", { tabindex: 0 }, output) : "";
      if (isFolded) return html("details", { class: `notice ${tone}`, open }, html("summary", {}, ...heading), details);
      return html("div", { class: `notice ${tone}` }, html("p", {}, ...heading), link ? button(link.label, link.click) : "", details);
    }));
  }
}
