// The code behind a failure, a write, an event or a wait, and the controls that step through it.
// A trace has only locations; `cargo lab play` supplies the source text.
import { button, byId, html, iconButton, render, set, stepButtons, withCode } from "../dom.js";
import { baseName, splitLocation } from "../model/execution.js";
import { locationOf, neighbouringStep, pathOf, positionOf, showsFailure } from "../model/selection.js";
import { say, words } from "../words.js";
import { HitList } from "./hit_list.js";
import { Listing, writeInWords } from "./listing.js";
import { drawStack } from "./stack.js";
/** @import { Code } from "../model/selection.js" */
/** @import { StepKind } from "../model/steps.js" */
/** @import { Page } from "../page.js" */
/** @import { Annotations } from "./listing.js" */

/** @type {[StepKind, string, string][]} The keys that step backwards and forwards. */
const STEP_KEYS = [["into", ",", "."], ["over", "<", ">"], ["out", "u", "o"]];

export class Source {
  header = html("div");

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.listing = new Listing(page);
    this.hitList = new HitList(page);
    byId("source").append(this.header, this.listing.element, this.hitList.element);
  }

  draw() {
    const { page, listing } = this;
    const { run, selection } = page;
    const { code, cursor, write, event, hitLine } = selection;
    byId("source").hidden = !code;
    // Without any text, the pane needs less room.
    set(byId("main"), { "data-code": code !== null && (run.sources ? "text" : "locations") });
    if (!code) listing.forget();
    drawStack(page);
    this.hitList.draw();
    const inputs = code && [page.revision, code, cursor, write, event, hitLine, listing.isExpanded];
    if (!render(this.header, inputs, () => (code ? this.headerRows(code) : [])) || !code) return;
    const location = locationOf(run, selection);
    const lines = this.linesAt(location);
    listing.element.hidden = !lines && code.kind !== "step";
    const isPanic = location === run.panic[0] && showsFailure(run, selection) && !(code.kind === "step" && code.frame > 0);
    if (!listing.element.hidden) listing.draw(location, lines, this.annotations(code, location, lines !== null), isPanic);
  }

  /** @param {string} location */
  linesAt(location) {
    const { lines } = this.page.run.sourceOf(location);
    return lines && splitLocation(location).line <= lines.length ? lines : null;
  }

  /**
   * What the reader should know about the text of a location's file.
   * @param {string} location
   */
  textHint(location) {
    const { run, selection, host } = this.page;
    if (!location) return selection.write === null ? words.noCode : words.noLine;
    const { matches } = run.sourceOf(location);
    if (matches === false) return words.changedSource;
    if (!this.linesAt(location)) return run.sources ? words.noSuchSource : words.noSource;
    return host.status?.state === "recorded" && !matches ? words.otherSource : "";
  }

  /**
   * What the selected call has done so far.
   * @param {Code} code
   * @param {string} shown
   * @param {boolean} includesOthers Adds the other calls of the stack that are in its file.
   */
  annotations(code, shown, includesOthers) {
    const { run, selection } = this.page;
    const { steps } = run;
    const { file } = splitLocation(shown);
    const position = positionOf(selection);
    /** @type {Annotations} */
    const annotations = { values: [], effects: new Map(), ran: new Map() };
    if (code.kind === "path") for (const one of pathOf(run, selection).lines.map(splitLocation)) if (one.file === file) annotations.ran.set(one.line, "now");
    if (!position || code.kind !== "step") return annotations;
    const calls = run.callsAt(position);
    const annotated = new Set();
    for (const { frame, location, arguments: given } of [calls[code.frame], ...(includesOthers ? calls : [])]) {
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
        const { writes = [], events = [] } = annotations.effects.get(line) ?? {};
        const made = steps.effectsOf(one);
        annotations.effects.set(line, { writes: [...writes, ...made.writes], events: [...events, ...made.events] });
      }
    }
    return annotations;
  }

  /** @param {Code} code */
  headerRows(code) {
    const { page } = this;
    const { run, selection } = page;
    const location = locationOf(run, selection);
    const path = code.kind === "path" ? pathOf(run, selection) : { thread: "", lines: [] };
    // The call stack has the name otherwise.
    const name = code.kind === "step" ? "" : html("b", {}, run.execution.functionAt(location)?.name ?? "");
    const when = button(words.whenRan, () => page.dispatch({ type: "listHits", location }), { class: "link when", "aria-keyshortcuts": "r" });
    const whyNoValues = run.steps.data.is_partial ? words.earlyValues : run.variables.watching === "too_large" ? words.tooLargeForValues : words.noValues;
    const hints = [this.textHint(location), code.kind === "step" && code.hasSkipped ? words.skippedSteps : "", path.lines.length > 0 ? whyNoValues : ""];
    const steppers = code.kind === "step" ? this.steppers() : code.kind === "path" && path.lines.length > 0 ? [this.pathStepper(code.statement, path.lines)] : [];
    const origin = selection.write !== null ? this.originOfWrite(selection.write, location) : path.thread ? [html("span", {}, say(words.thread, path))] : [];
    return [
      html("div", { class: "row" }, ...this.heading(code), iconButton("remove", words.close, () => page.dispatch({ type: "closeCode" }))),
      html("div", { class: "origin" }, ...steppers, name, html("code", { class: "location" }, location), location && !selection.hitLine ? when : ""),
      html("p", { class: "origin" }, ...origin),
      ...hints.filter(Boolean).map((hint) => html("p", { class: "hint" }, ...withCode(hint))),
    ];
  }

  /** @param {Code} code */
  heading(code) {
    const { page } = this;
    const { run, selection } = page;
    const { write, event } = selection;
    const position = positionOf(selection);
    /** @param {string} text */
    const title = (text) => [html("h2", { title: text }, text)];
    if (write !== null) {
      const described = run.variables.describe(write);
      /** @type {(icon: "left" | "right", label: string, other?: number) => HTMLElement} */
      const jump = (icon, label, other) => set(iconButton(icon, label, () => page.dispatch({ type: "write", write: other ?? write })), { disabled: other === undefined });
      const change = writeInWords(described);
      return [html("h2", { title: change }, `${run.names[described.node]} `, html("code", {}, change)),
        jump("left", words.previousWrite, described.previous), jump("right", words.nextWrite, described.next)];
    }
    if (code.kind === "path" && event !== null) return title(run.inWords(event));
    if (!position) return title(showsFailure(run, selection) ? words.failedHere : words.source);
    const { node, at_us: time, cause } = run.steps.activations[position.activation];
    const heading = say(words.activation, { node: run.names[node], time: page.view.timeInWords(time) });
    return title(cause === null ? heading : `${heading}${words.comma}${say(words.handling, { event: run.inWords(cause) })}`);
  }

  steppers() {
    const { page } = this;
    return STEP_KEYS.map(([kind, ...keys]) => {
      const [name, ...labels] = words.stepKinds[kind];
      return stepButtons(name, (direction, index) => ({
        label: labels[index], key: keys[index], isPossible: Boolean(neighbouringStep(page.run, page.selection, { kind, direction })),
        click: () => page.dispatch({ type: "nextStep", kind, direction }),
      }));
    });
  }

  /**
   * @param {number} statement
   * @param {string[]} lines
   */
  pathStepper(statement, lines) {
    /** @type {(icon: "left" | "right", label: string, key: string, direction: number) => HTMLElement} */
    const move = (icon, label, key, direction) => set(iconButton(icon, label, () => this.page.dispatch({ type: "nextStep", kind: "into", direction })),
      { disabled: !lines[statement + direction], "aria-keyshortcuts": key });
    return html("span", { class: "stepper" }, move("left", words.previousStatement, ",", -1),
      statement < 0 ? "" : say(words.statement, { place: statement + 1, count: lines.length }), move("right", words.nextStatement, ".", 1));
  }

  /**
   * The thread and the cause of a write, and how precisely it is located. The call stack names the thread of a step.
   * @param {number} write
   * @param {string} shown
   */
  originOfWrite(write, shown) {
    const { page } = this;
    const { run } = page;
    const position = positionOf(page.selection);
    const { thread, cause, location } = run.variables.describe(write);
    const { statements, isInitial } = run.execution.originOf(write);
    const isVia = statements.length === 0 && !isInitial && location && location === shown;
    /** @param {string} line */
    const link = (line) => button(html("code", {}, baseName(line)), () => {
      const earlier = position && run.steps.lastAt(line, run.steps.writers.get(write) ?? position);
      page.dispatch(earlier ? { type: "step", position: earlier } : { type: "lineOnPath", location: line });
    }, { class: "link", "aria-current": line === shown && "true" });
    return [
      isVia ? html("span", {}, words.via) : "", ...(statements.length > 1 ? [html("span", {}, words.oneOf), ...statements.map(link)] : []),
      thread && !position ? html("span", {}, say(words.thread, { thread })) : "",
      cause === null ? "" : button(say(words.handling, { event: run.inWords(cause) }), () => page.dispatch({ type: "event", event: cause }), { class: "link" }),
    ];
  }
}
