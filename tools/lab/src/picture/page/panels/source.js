// The code behind a failure, a write, an event or a wait, and the controls that step through it.
// A trace has only locations; `cargo lab play` supplies the source text.
"use strict";

/** @type {[StepKind, string, string][]} The keys that step backwards and forwards. */
const STEP_KEYS = [["into", ",", "."], ["over", "<", ">"], ["out", "u", "o"]];

class Source {
  isOpen = false;
  /** @type {number | null} The write that is shown. */
  write = null;
  /** @type {number | null} Or else, the event that is shown. */
  event = null;
  /** True until the reader leaves the code of the failure. */
  isAtFailure = false;
  /** The line that is shown; empty if none was recorded. */
  location = "";
  /** @type {Position | null} The step that is shown, if its values were recorded. */
  position = null;
  /** @type {Call[]} Innermost first. */
  stack = [];
  /** The index of the selected call in `stack`. */
  depth = 0;
  /** True if the last move may have skipped steps that were not recorded. */
  hasSkipped = false;
  /** @type {Path} Without a position, the statements that ran. */
  path = { thread: "", lines: [] };
  /** The index of `location` in the path, or -1. */
  step = -1;
  /** Counts how often the pane was closed, so that it is drawn again even if it reopens at the same step. */
  closings = 0;
  header = html("div");

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.listing = new Listing(page);
    byId("source").append(this.header, this.listing.element, page.hitList.element);
  }

  close() {
    this.closings++;
    Object.assign(this, { isOpen: false, write: null, event: null, isAtFailure: false, location: "", position: null, stack: [], depth: 0, hasSkipped: false });
    Object.assign(this, { path: { thread: "", lines: [] }, step: -1 });
    Object.assign(this.listing, { file: "", isExpanded: false });
  }

  /** @param {{write?: number, event?: number, location?: string}} subject */
  open({ write, event, location = "" }) {
    const { run, steps } = this.page;
    this.close();
    const position = write === undefined ? steps.ofEvent(event ?? -1) : steps.writers.get(write);
    if (position) this.moveTo(position);
    Object.assign(this, { isOpen: true, write: write ?? null, event: event ?? null });
    if (position) return;
    this.path = this.subjectPath();
    if (write !== undefined) return this.visit(run.variables.describe(write).location);
    const recorded = run.variables.locations.get(event ?? -1) ?? location;
    // A receipt opens where its handling begins.
    if (run.kind[event ?? -1] === KIND.RECEIVED && this.path.lines.length > 0) this.visit(this.path.lines[0], 0);
    else this.visit(this.path.lines.includes(recorded) ? recorded : this.path.lines.at(-1) ?? recorded);
  }

  /** Opens the step that the trace names for the failure, or else the first line that its report cites. */
  openFailure() {
    const { steps: { focus }, run: { file } } = this.page;
    const cited = failureSource(file);
    this.close();
    if (focus) this.moveTo(focus);
    else if (cited && this.textOf(cited.location).lines) {
      this.open({ location: cited.location });
      this.stack = reportSources(file, "stack").map((source) => this.citedCall(source));
    }
    this.isAtFailure = this.isOpen;
  }

  /** @param {Position} position */
  moveTo(position) {
    const { position: old, page: { steps } } = this;
    if (position.activation !== old?.activation) this.write = this.event = null;
    const hasSkipped = old !== null && steps.mayOmitBetween(old, position);
    Object.assign(this, { isOpen: true, isAtFailure: false, position, hasSkipped, stack: steps.stackAt(position) });
    const [panic] = reportSources(this.page.run.file, "stack");
    if (panic && this.isAtFocus) this.addPanic(panic);
    this.selectFrame(0);
  }

  /**
   * A panic can be on a later line of its statement, or in a function that is not traced.
   * @param {ReportSource} panic
   */
  addPanic(panic) {
    const { execution } = this.page;
    const [innermost] = this.stack;
    if (execution.functionAt(panic.location) === execution.functionAt(innermost.location)) innermost.location = panic.location;
    else this.stack.unshift(this.citedCall(panic));
  }

  /**
   * A call of which only the report's line is known.
   * @param {ReportSource} source
   * @returns {Call}
   */
  citedCall({ location }) {
    return { frame: null, name: this.page.execution.functionAt(location)?.name ?? words.untraced, isClosure: false, location, arguments: [] };
  }

  /** @param {number} depth */
  selectFrame(depth) {
    [this.depth, this.location] = [depth, this.stack[depth].location];
  }

  /** @param {string} location */
  visit(location, step = this.path.lines.lastIndexOf(location)) {
    [this.location, this.step] = [location ?? "", step];
  }

  /**
   * Shows a line on the path behind the write or the event, without values.
   * @param {string} location
   */
  visitOnPath(location) {
    Object.assign(this, { position: null, stack: [], depth: 0, path: this.subjectPath() });
    this.visit(location);
  }

  /** The statements that ran for the write or the event. */
  subjectPath() {
    const { write, event, page: { execution } } = this;
    return write === null ? execution.pathOfEvent(event ?? -1) : execution.originOf(write).path;
  }

  /**
   * The lines of a location's file if they can be shown, and what the reader should know about them.
   * @param {string} location
   * @returns {{lines: string[] | null, hint: string}}
   */
  textOf(location) {
    if (!location) return { lines: null, hint: this.write === null ? words.noCode : words.noLine };
    const { execution, host: { sources, isRecording } } = this.page;
    const { file, line } = splitLocation(location);
    const text = sources?.get(file);
    const [lines, matches] = text === undefined ? [[], undefined] : [text.split(/\r?\n/), execution.matches(file, text)];
    if (matches === false) return { lines: null, hint: words.changedSource };
    if (!(line <= lines.length)) return { lines: null, hint: sources ? words.noSuchSource : words.noSource };
    return { lines, hint: isRecording && !matches ? words.otherSource : "" };
  }

  draw() {
    const { page, location, listing, isOpen } = this;
    byId("source").hidden = !isOpen;
    // Without any text, the pane needs less room.
    set(byId("main"), { "data-code": isOpen && (page.host.sources ? "text" : "locations") });
    drawStack(page);
    page.hitList.draw();
    const inputs = [page.revision, this.closings, isOpen, this.write, this.event, this.isAtFailure, location, this.step, this.position, this.depth, listing.isExpanded, page.hitList.chosen];
    const isNew = render(this.header, inputs, () => (isOpen ? this.headerRows() : []));
    if (!isNew || !isOpen) return;
    const { lines } = this.textOf(location);
    listing.element.hidden = !lines && !this.position;
    const isPanic = this.depth === 0 && location === reportSources(page.run.file, "stack")[0]?.location && this.isAtFocus;
    if (!listing.element.hidden) listing.draw(location, lines, this.annotations(lines !== null), isPanic);
  }

  /** True at the code of the failure, even if the reader has left it and come back. */
  get isAtFocus() {
    const { position, page: { steps: { focus } } } = this;
    return this.isAtFailure || (position !== null && position.activation === focus?.activation && position.step === focus.step);
  }

  /**
   * What the selected call has done so far.
   * @param {boolean} includesOthers Adds the other calls of the stack that are in its file.
   */
  annotations(includesOthers) {
    const { position, stack, page: { steps } } = this;
    const { file } = splitLocation(this.location);
    /** @type {Annotations} */
    const annotations = { values: [], effects: new Map(), ran: new Map() };
    if (!position) {
      for (const one of this.path.lines.map(splitLocation)) if (one.file === file) annotations.ran.set(one.line, "now");
      return annotations;
    }
    const annotated = new Set();
    for (const { frame, location, arguments: given } of [stack[this.depth], ...(includesOthers ? stack : [])]) {
      if (frame === null || splitLocation(location).file !== file) continue;
      // The lines of a recursive function can show only one of its calls.
      const body = String(steps.data.frames[frame].slice(0, 2));
      if (annotated.has(body)) continue;
      annotated.add(body);
      const history = steps.history(frame, position);
      annotations.values.push(...given.map((value) => ({ ...value, statement: -1, activation: position.activation, isOld: false })), ...steps.valuesIn(history));
      for (const one of history) {
        const { line } = splitLocation(steps.locationOf(one));
        const isNow = one.activation === position.activation;
        annotations.ran.set(line, isNow ? "now" : "earlier");
        if (!isNow) continue;
        const [{ writes = [], events = [] } = {}, made] = [annotations.effects.get(line), steps.effectsOf(one)];
        annotations.effects.set(line, { writes: [...writes, ...made.writes], events: [...events, ...made.events] });
      }
    }
    return annotations;
  }

  headerRows() {
    const { page, location, position } = this;
    const close = iconButton("remove", words.close, () => {
      this.close();
      page.draw();
    });
    // The call stack has the name otherwise.
    const name = this.stack.length === 0 ? html("b", {}, page.execution.functionAt(location)?.name ?? "") : "";
    const when = location && !page.hitList.chosen ? button(words.whenRan, () => page.hitList.show(location), { class: "link when", "aria-keyshortcuts": "r" }) : "";
    const hints = [this.textOf(location).hint, this.hasSkipped ? words.skippedSteps : "", this.path.lines.length > 0 && !position ? this.whyNoValues() : ""];
    return [
      html("div", { class: "row" }, ...this.heading(), close),
      html("div", { class: "origin" }, ...(position ? this.stepper(position) : this.pathStepper()), name, html("code", { class: "location" }, location), when),
      html("p", { class: "origin" }, ...this.origin()),
      ...hints.filter(Boolean).map((hint) => html("p", { class: "hint" }, ...withCode(hint))),
    ];
  }

  whyNoValues() {
    const { steps, run } = this.page;
    return steps.data.is_partial ? words.earlyValues : run.variables.watching === "too_large" ? words.tooLargeForValues : words.noValues;
  }

  heading() {
    const { page, write, position } = this;
    const { run, steps } = page;
    /** @param {string} text */
    const title = (text) => [html("h2", { title: text }, text)];
    if (this.event !== null) return title(run.inWords(this.event));
    if (write === null && position) {
      const { node, at_us: time, cause } = steps.activations[position.activation];
      const heading = say(words.activation, { node: run.names[node], time: page.view.timeInWords(time) });
      return title(cause === null ? heading : `${heading}${words.comma}${say(words.handling, { event: run.inWords(cause) })}`);
    }
    if (write === null) return title(this.isAtFailure ? say(words.citedLine, { text: failureSource(run.file)?.text ?? "" }) : words.source);
    const described = run.variables.describe(write);
    /** @type {(icon: "left" | "right", label: string, other?: number) => HTMLElement} */
    const jump = (icon, label, other) => set(iconButton(icon, label, () => page.goToWrite(other ?? write)), { disabled: other === undefined });
    const change = writeInWords(described);
    return [html("h2", { title: change }, `${run.names[described.node]} `, html("code", {}, change)),
      jump("left", words.previousWrite, described.previous), jump("right", words.nextWrite, described.next)];
  }

  /** @param {Position} position */
  stepper(position) {
    const { page } = this;
    const frames = this.stack.slice(this.depth).flatMap(({ frame }) => frame ?? []);
    return STEP_KEYS.map(([kind, ...keys]) => {
      const [name, ...labels] = words.stepKinds[kind];
      return stepButtons(name, (direction, index) => {
        const to = page.steps.destination(position, frames, kind, direction);
        return { label: labels[index], key: keys[index], isPossible: Boolean(to), click: () => to && page.goToStep(to) };
      });
    });
  }

  pathStepper() {
    const { step, path: { lines } } = this;
    /** @type {(icon: "left" | "right", label: string, key: string, to: number) => HTMLElement} */
    const move = (icon, label, key, to) => set(iconButton(icon, label, () => {
      this.visit(lines[to], to);
      this.page.draw();
    }), { disabled: !lines[to], "aria-keyshortcuts": key });
    if (lines.length === 0) return [];
    return [html("span", { class: "stepper" }, move("left", words.previousStatement, ",", step - 1),
      step < 0 ? "" : say(words.statement, { place: step + 1, count: lines.length }), move("right", words.nextStatement, ".", step + 1))];
  }

  /** The thread and the cause, and how precisely a write is located. The call stack names the thread of a step. */
  origin() {
    const { page, write } = this;
    if (write === null) return this.path.thread && !this.position ? [html("span", {}, say(words.thread, this.path))] : [];
    const { thread, cause, location } = page.run.variables.describe(write);
    const causeLink = cause === null ? "" : button(say(words.handling, { event: page.run.inWords(cause) }), () => page.choose(cause), { class: "link" });
    const { statements, isInitial } = page.execution.originOf(write);
    const isHere = this.position ? this.position === page.steps.writers.get(write) : location === this.location;
    const via = statements.length === 0 && !isInitial && location && isHere ? html("span", {}, words.via) : "";
    /** @param {string} line */
    const link = (line) => button(html("code", {}, baseName(line)), () => {
      const position = this.position && page.steps.lastAt(line, page.steps.writers.get(write) ?? this.position);
      if (position) return page.goToStep(position);
      this.visitOnPath(line);
      page.draw();
    }, { class: "link", "aria-current": line === this.location && "true" });
    return [
      via, ...(statements.length > 1 ? [html("span", {}, words.oneOf), ...statements.map(link)] : []),
      thread && !this.position ? html("span", {}, say(words.thread, { thread })) : "", causeLink,
    ];
  }
}
