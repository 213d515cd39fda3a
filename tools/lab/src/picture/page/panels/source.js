// The code behind a write, an event or a wait, with the path that ran.
// A trace has only locations; `cargo lab play` supplies the source text.
"use strict";

/** The number of lines shown on either side of a location. */
const SOURCE_CONTEXT = 80;

/** Comments, strings and keywords, each in its own group. */
const RUST_TOKENS = /(\/\/.*)|("(?:\\.|[^"\\])*")|\b(as|break|const|continue|else|enum|fn|for|if|impl|in|let|loop|match|move|mut|pub|return|self|struct|use|while)\b/;

class Source {
  /** @type {number | null} The write that is shown. */
  write = null;
  /** @type {number | null} Or else, the event that is shown. */
  event = null;
  /** The line that is shown. */
  location = "";
  /** @type {Path} */
  path = { thread: "", lines: [] };
  /** The position of `location` in the path, or -1. */
  step = -1;

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
  }

  get isOpen() {
    return this.write !== null || this.location !== "";
  }

  /** @param {{write?: number, event?: number, location?: string}} subject */
  open({ write, event, location = "" }) {
    const { execution, run } = this.page;
    [this.write, this.event] = [write ?? null, event ?? null];
    this.path = write === undefined ? execution.pathOfEvent(event ?? -1) : execution.originOf(write).path;
    if (write !== undefined) return this.visit(run.variables.describe(write).location);
    const recorded = run.variables.locations.get(event ?? -1) ?? location;
    // A receipt opens where its handling begins.
    if (run.kind[event ?? -1] === KIND.RECEIVED && this.path.lines.length > 0) this.visit(this.path.lines[0], 0);
    else this.visit(this.path.lines.includes(recorded) ? recorded : this.path.lines.at(-1) ?? recorded);
  }

  /** @param {string} location */
  visit(location, step = this.path.lines.lastIndexOf(location)) {
    [this.location, this.step] = [location, step];
  }

  close() {
    this.write = this.event = null;
    this.location = "";
  }

  draw() {
    const { page, location } = this;
    const panel = set(byId("source"), { hidden: !this.isOpen });
    const close = () => iconButton("remove", words.close, () => {
      this.close();
      page.draw();
    });
    const isNew = render(panel, [page.revision, this.write, this.event, location, this.step], () => (this.isOpen ? [
      html("div", { class: "row" }, ...this.heading(), close()),
      html("p", { class: "origin" }, ...this.stepper(), html("b", {}, page.execution.functionAt(location)), html("code", { class: "location" }, location), ...this.origin()),
      ...this.listing(),
    ] : []));
    const line = isNew && panel.querySelector("mark");
    if (!line) return;
    line.parentElement?.scrollTo(0, line.offsetTop - line.parentElement.clientHeight / 2 + line.offsetHeight / 2);
    panel.scrollIntoView({ block: "nearest" });
  }

  heading() {
    const { page, write, event } = this;
    if (write === null) return [html("h2", {}, event === null ? words.source : page.run.inWords(event))];
    const described = page.run.variables.describe(write);
    /** @type {(icon: "left" | "right", label: string, other?: number) => HTMLElement} */
    const jump = (icon, label, other) => set(iconButton(icon, label, () => page.goToWrite(other ?? write)), { disabled: other === undefined });
    const change = writeInWords(described);
    return [html("h2", { title: change }, `${page.run.names[described.node]} `, html("code", {}, change)),
      jump("left", words.previousWrite, described.previous), jump("right", words.nextWrite, described.next)];
  }

  stepper() {
    const { step, path: { lines } } = this;
    /** @type {(icon: "back" | "forward", label: string, key: string, to: number) => HTMLElement} */
    const move = (icon, label, key, to) => set(iconButton(icon, label, () => {
      this.visit(lines[to], to);
      this.page.draw();
    }), { disabled: !lines[to], "aria-keyshortcuts": key });
    if (lines.length === 0) return [];
    return [move("back", words.previousStatement, ",", step - 1), move("forward", words.nextStatement, ".", step + 1),
      step < 0 ? "" : html("span", {}, say(words.statement, { place: step + 1, count: lines.length }))];
  }

  /** The thread and the cause, and how precisely a write is located. */
  origin() {
    const { page, write } = this;
    if (write === null) return [this.path.thread && html("span", {}, say(words.thread, this.path))];
    const { thread, cause, location } = page.run.variables.describe(write);
    const { statements, isInitial } = page.execution.originOf(write);
    /** @param {string} line */
    const link = (line) => button(html("code", {}, line.replace(/.*\//, "")), () => {
      this.visit(line);
      page.draw();
    }, { class: "link", "aria-current": line === this.location && "true" });
    return [
      statements.length === 0 && !isInitial && location && location === this.location ? html("span", {}, words.via) : "",
      ...(statements.length > 1 ? [html("span", {}, words.oneOf), ...statements.map(link)] : []),
      thread && html("span", {}, say(words.thread, { thread })),
      cause === null ? "" : button(say(words.handling, { event: page.run.inWords(cause) }), () => page.choose(cause), { class: "link" }),
    ];
  }

  listing() {
    /** @param {string} text */
    const hint = (text) => [html("p", { class: "hint" }, ...withCode(text))];
    if (!this.location) return hint(words.noLine);
    const { execution, host: { sources, isRecording } } = this.page;
    const { file, line } = splitLocation(this.location);
    const text = sources?.get(file);
    const [lines, matches] = text === undefined ? [[], undefined] : [text.split(/\r?\n/), execution.matches(file, text)];
    if (matches === false) return hint(words.changedSource);
    if (!(line <= lines.length)) return hint(sources ? words.noSuchSource : words.noSource);
    const [first, ran] = [Math.max(line - SOURCE_CONTEXT, 1), new Set(this.path.lines)];
    return [
      isRecording && !matches ? html("p", { class: "origin" }, words.otherSource) : "",
      html("pre", { class: "listing", tabindex: 0 }, ...lines.slice(first - 1, line + SOURCE_CONTEXT).map((code, place) =>
        html(first + place === line ? "mark" : "span", { "data-line": first + place, "data-ran": ran.has(`${file}:${first + place}`) }, ...highlighted(code)))),
    ];
  }
}

/** @param {ReturnType<Variables["describe"]>} write */
const writeInWords = ({ name, old, text }) => `${name}: ${old === undefined ? "" : `${old} → `}${text ?? words.removed}`;

/** @param {string} line */
const highlighted = (line) => line.split(RUST_TOKENS).map((part = "", place) =>
  (part && place % 4 > 0 ? html("span", { class: ["comment", "string", "keyword"][(place % 4) - 1] }, part) : part));
