// The connection to `cargo lab play`. It follows the builds, and shows the latest run of a test, or a trace file.
"use strict";

/**
 * @typedef {{kind: "scenario" | "test" | "trace", name: string | null, options: string}} About
 * @typedef {{tone: string, title: string, text?: string, output?: string, time?: number, isFolded?: boolean}} Notice
 */

/** Milliseconds between checks for a new build. */
const POLL_INTERVAL = 300;

/** The statuses with which a proxy reports that it cannot reach the server. */
const GATEWAY_ERRORS = [502, 503, 504];

const nextPoll = () => new Promise((resume) => setTimeout(resume, POLL_INTERVAL));

/**
 * No request changes anything on the server, so each is repeated until it gets through.
 * @param {string} path
 * @param {{body?: string, onFailure?: () => void}} [options]
 */
async function request(path, { body, onFailure } = {}) {
  for (;;) {
    const response = await fetch(path, { method: body === undefined ? "GET" : "POST", body }).catch(() => null);
    const text = await response?.text().catch(() => undefined);
    if (response && text !== undefined && !GATEWAY_ERRORS.includes(response.status)) {
      if (response.ok) return text;
      throw new Error(text);
    }
    onFailure?.();
    await nextPoll();
  }
}

class Session {
  /** @type {Page | undefined} Absent until the first run. */
  page;
  /** @type {Map<string, string>} */
  sources = new Map();
  /** `scenario` is the hash of the open file, unless that cannot be read. */
  build = { version: 0, building: true, errors: "", scenario: "" };
  /** Why the last poll failed. */
  connectionError = "";
  runError = "";
  queue = Promise.resolve();
  status = html("p", { id: "build", role: "status" });
  problems = html("div", { id: "problems", role: "alert" });

  /** @param {About} about */
  constructor(about) {
    this.about = about;
    byId("menu").before(this.status);
    byId("notices").prepend(this.problems);
  }

  /** True for a trace file, which any code may have recorded. */
  get isRecording() {
    return this.about.kind === "trace" && !this.about.options;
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
      this.page?.draw();
      if (this.queue === done) byId("main").ariaBusy = "false";
    });
    this.queue = done;
  }

  async watch() {
    /** @param {string} reason */
    const report = (reason) => {
      this.connectionError = reason;
      this.drawStatus();
    };
    for (;; await nextPoll()) {
      const { version, scenario } = this.build;
      try {
        this.build = JSON.parse(await request("build", { onFailure: () => report(playWords.keepsTrying) }));
        report("");
      } catch (error) {
        report(/** @type {Error} */ (error).message);
      }
      if (this.build.version === 0 || (this.build.version === version && this.build.scenario === scenario)) continue;
      this.enqueue(async () => {
        this.sources = new Map(Object.entries(JSON.parse(await request("sources"))));
        await this.refresh();
      });
    }
  }

  /** Called after each build, and after each edit of the open file. */
  async refresh() {
    const run = new Run(await unpack(await request("trace")));
    this.page?.load(run);
    this.page?.goToReportedCode();
    this.page ??= new Page(run, this);
  }

  notices() {
    const { connectionError, runError, build: { errors } } = this;
    /** @type {Notice[]} */
    const notices = [];
    if (connectionError) notices.push({ tone: "warning", title: playWords.unreachable, text: connectionError });
    if (runError) notices.push({ tone: "error", title: playWords.didNotRun, output: runError });
    if (errors) notices.push({ tone: "error", title: playWords.notBuilt, text: this.page && playWords.previousBuild, output: errors, isFolded: Boolean(this.page) });
    return notices;
  }

  drawStatus() {
    const { connectionError, about: { options }, build: { building, errors } } = this;
    const state = connectionError ? "disconnected" : building ? "building" : errors ? "broken" : this.isRecording ? "recorded" : "running";
    render(set(this.status, { "data-state": state }), state, () => [say(playWords[state], { code: options.trim() || playWords.yourCode })]);
    const notices = this.notices();
    // A reader who has opened the errors wants the next build's too.
    const open = this.problems.querySelector("details[open]") !== null;
    render(this.problems, notices, () => notices.map(({ tone, title, text, output, time, isFolded }) => {
      const heading = [html("b", {}, `${title} `), text ?? ""];
      const details = output ? html("pre", { tabindex: 0 }, output) : "";
      if (isFolded) return html("details", { class: `notice ${tone}`, open }, html("summary", {}, ...heading), details);
      const show = time === undefined ? "" : button(playWords.show, () => this.page?.seek(time));
      return html("div", { class: `notice ${tone}` }, html("p", {}, ...heading), show, details);
    }));
  }
}
