// The lines of a source file, with the values that were recorded on them. Without the file's text, only the values.
import { button, html, set } from "../dom.js";
import { baseName, splitLocation } from "../model/execution.js";
import { positionOf } from "../model/selection.js";
import { say, seconds, words } from "../words.js";
/** @import { Attributes } from "../dom.js" */
/** @import { Site } from "../model/file.js" */
/** @import { FrameValue, SiteValue } from "../model/steps.js" */
/** @import { Variables } from "../model/variables.js" */
/** @import { Page } from "../page.js" */

/**
 * @typedef {object} Annotations What a call has done. The maps are by line number.
 * @property {FrameValue[]} values
 * @property {Map<number, {writes: number[], events: number[]}>} effects
 * @property {Map<number, "now" | "earlier">} ran Lines that ran only before the thread's last wait are "earlier".
 */

/** Comments, strings and keywords, each in its own group. */
const RUST_TOKENS = /(\/\/.*)|("(?:\\.|[^"\\])*")|\b(as|break|const|continue|else|enum|fn|for|if|impl|in|let|loop|match|move|mut|pub|return|self|struct|use|while)\b/;

/** A line lists this many writes, and as many events. */
export const EFFECTS_MAX = 3;

/** Longer texts are shortened until the reader asks for them in full. */
const NOTE_LENGTH_MAX = 150;

/** In characters. It leaves room for deeply nested code on a phone. */
const HANGING_INDENT_MAX = 18;

/** @param {string} line */
const highlighted = (line) => line.split(RUST_TOKENS).map((part = "", index) =>
  (part && index % 4 > 0 ? html("span", { class: ["comment", "string", "keyword"][(index % 4) - 1] }, part) : part));

/** @type {(one: number[], other: number[]) => number} Compares two pairs of a line and a column. */
const comparePoints = (one, other) => one[0] - other[0] || one[1] - other[1];

/** @type {(outer: Site, inner: Site) => boolean} */
const encloses = (outer, inner) => comparePoints(outer.span, inner.span) <= 0 && comparePoints(inner.span.slice(2), outer.span.slice(2)) <= 0;

/** @param {SiteValue} value */
export const bindingInWords = ({ name, text }) => `${name} = ${text}`;

/** @param {ReturnType<Variables["describe"]>} write */
export function writeInWords({ name, key, old, text }) {
  // A set's member has no value.
  if (key !== null && (text ?? old) === "") return `${name}: ${say(text === undefined ? words.removedMember : words.addedMember, { key })}`;
  return `${name}${key === null ? "" : `[${key}]`}: ${old === undefined ? "" : `${old} → `}${text ?? words.removed}`;
}

/**
 * The source text between two points, on one line.
 * @type {(lines: string[], from: number[], to: number[]) => string}
 */
const excerpt = (lines, [first, start], [last, end]) => lines.slice(first - 1, last)
  .map((line, index) => [...line].slice(index === 0 ? start - 1 : 0, first + index === last ? end - 1 : undefined).join(""))
  .join("\n").replace(/\n\s*(?=\.)/g, "").replace(/\n\s*/g, " ");

/** @param {SiteValue} condition Its outcome includes any `!` before it. */
const outcomeOf = ({ text, is_negated }) => (is_negated ? String(text === "false") : text);

/**
 * A part of a condition with its outcome. Operands are replaced by their values, as in `3 > 2 → true`.
 * @param {SiteValue} condition
 * @param {SiteValue[]} operands
 * @param {string[] | null} lines
 */
function conditionInWords(condition, operands, lines) {
  const { span } = condition;
  const outcome = outcomeOf(condition);
  if (!lines) return say(operands.length > 0 ? words.comparison : words.condition, { outcome, operands: operands.map((one) => one.text).join(", ") });
  if (/\blet\s+$/.test(excerpt(lines, [span[0], 1], span))) return outcome === "true" ? words.matched : words.notMatched;
  const starts = [span, ...operands.map((operand) => operand.span.slice(2))];
  const code = starts.map((start, index) => excerpt(lines, start, operands[index]?.span ?? span.slice(2)) + (operands[index]?.text ?? "")).join("");
  return `${!condition.is_negated ? code : operands.length > 0 ? `!(${code})` : `!${code}`} → ${outcome}`;
}

/**
 * The values that get a note, in source order, each with its text. Operands are part of their comparison's.
 * @template {SiteValue} V
 * @param {V[]} values
 * @param {string[] | null} lines
 */
export function valuesInWords(values, lines) {
  const sorted = values.toSorted((one, other) => comparePoints(one.span, other.span));
  /** @param {Site} operand */
  const comparisonOf = (operand) => sorted.findLast((one) => one.kind === "condition" && encloses(one, operand));
  return sorted.flatMap((value) => {
    const { kind, span } = value;
    if (kind === "key" || (kind === "operand" && comparisonOf(value))) return [];
    const operands = sorted.filter((one) => one.kind === "operand" && comparisonOf(one) === value);
    if (kind === "condition") return [{ value, text: conditionInWords(value, operands, lines) }];
    // An operand is left alone if its comparison never finished.
    const name = value.name ?? (lines ? excerpt(lines, span, span.slice(2)) : words.operand);
    return [{ value, text: kind === "arm" ? say(words.arm, { line: span[0] }) : bindingInWords({ ...value, name }) }];
  });
}

export class Listing {
  element = html("pre", { class: "listing", tabindex: 0 });
  /** The file that is shown. */
  file = "";
  /** The current line, and the one whose hits were listed, when it was last drawn. */
  drawn = { location: "", listed: "" };
  /** Whether long values are shown in full. */
  isExpanded = false;

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    set(this.element, { click: (event) => this.click(/** @type {HTMLElement} */ (event.target)) });
  }

  /** Makes the next drawing start afresh. */
  forget() {
    Object.assign(this, { file: "", isExpanded: false });
  }

  /**
   * Lists the hits of a line, unless the reader has selected text or pressed a button.
   * @param {HTMLElement} target
   */
  click(target) {
    const number = target.closest("[data-number]")?.getAttribute("data-number");
    if (number && !target.closest("button") && getSelection()?.isCollapsed) this.page.dispatch({ type: "listHits", location: `${this.file}:${number}` });
  }

  /**
   * @param {string} location
   * @param {string[] | null} lines The text of its file.
   * @param {Annotations} annotations
   * @param {boolean} isPanic
   */
  draw(location, lines, { values, effects, ran }, isPanic) {
    const { file, line: current } = splitLocation(location);
    const notes = this.valueNotes(values, lines);
    for (const [line, effect] of effects) notes.push(...this.effectNotes(effect).map((note) => ({ line, note })));
    if (isPanic) notes.push({ line: current, note: html("samp", { class: "panic" }, words.panicked) });
    const conditions = values.filter(({ kind, isOld }) => kind === "condition" && !isOld);
    const numbers = lines?.map((_, index) => index + 1) ?? [...new Set([current, ...ran.keys(), ...notes.map(({ line }) => line)])].sort((one, other) => one - other);
    const { hits, execution } = this.page.run;
    const listed = hits.lineFor(this.page.selection.hitLine);
    const scrolled = file === this.file ? this.element.scrollTop : null;
    this.element.replaceChildren(...numbers.map((number) => {
      const text = lines?.[number - 1] ?? `${baseName(file)}:${number}`;
      const code = html("code", {}, ...(lines ? this.shaded(text, number, conditions) : [text]));
      const hang = Math.min(text.search(/\S|$/) + 2, HANGING_INDENT_MAX);
      const attributes = {
        "data-number": number, "data-line": lines ? number : "", "data-ran": ran.get(number) ?? false, "--hang": `${hang}ch`,
        "data-hit": hits.hasAny(`${file}:${number}`), "data-listed": listed === `${file}:${number}`,
      };
      const own = notes.filter(({ line }) => line === number).map(({ note }) => note);
      return html(number === current ? "mark" : "span", attributes, code, own.length > 0 ? html("span", { class: "notes" }, ...own) : "");
    }));
    this.file = file;
    // A click on a line must not scroll back to the current one.
    const isClick = scrolled !== null && location === this.drawn.location && listed !== this.drawn.listed;
    this.drawn = { location, listed };
    if (!isClick) return this.reveal(scrolled, lines && execution.functionAt(location)?.lines.start);
    this.element.scrollTop = scrolled;
    this.centre(this.element.querySelector("[data-listed]"));
  }

  /**
   * Scrolls a line to the middle, unless the lines around it are in view.
   * @param {HTMLElement | null} line
   */
  centre(line) {
    const { element } = this;
    if (!line) return;
    const middle = line.offsetTop + line.offsetHeight / 2 - element.clientHeight / 2;
    if (Math.abs(middle - element.scrollTop) > element.clientHeight / 4) element.scrollTop = middle;
  }

  /**
   * Scrolls to the current line, unless it is in view. The function's signature is included if there is room.
   * @param {number | null} scrolled The scroll position so far, if it was in this file.
   * @param {number | null} [signature] The line of the function's first statement.
   */
  reveal(scrolled, signature) {
    const { element } = this;
    const [line, height] = [element.querySelector("mark"), element.clientHeight];
    if (!line) return;
    const [top, bottom] = [line.offsetTop, line.offsetTop + line.offsetHeight];
    const isInView = scrolled !== null && top >= scrolled + height * 0.1 && bottom <= scrolled + height * 0.9;
    const tops = [...element.children].map((row) => /** @type {HTMLElement} */ (row).offsetTop);
    const start = tops[(signature ?? 0) - 2] ?? top;
    const wanted = Math.min(Math.max(Math.min(start, top - height * 0.35), bottom - height * 0.8), top, element.scrollHeight - height);
    element.scrollTop = isInView ? scrolled : tops.findLast((rowTop) => rowTop <= wanted) ?? 0;
  }

  /**
   * A line of code, in which the evaluated parts of conditions are shaded.
   * @param {string} text
   * @param {number} number
   * @param {SiteValue[]} conditions
   */
  shaded(text, number, conditions) {
    const characters = [...text];
    const parts = [];
    let done = 0;
    const here = conditions.filter(({ span }) => span[0] <= number && number <= span[2]).sort((one, other) => comparePoints(one.span, other.span));
    for (const condition of here) {
      const { span } = condition;
      const [from, to] = [span[0] < number ? text.search(/\S|$/) : span[1] - 1, span[2] > number ? characters.length : span[3] - 1];
      if (from < done) continue;
      parts.push(...highlighted(characters.slice(done, from).join("")), html("span", { class: "condition", "data-outcome": outcomeOf(condition) }, ...highlighted(characters.slice(from, to).join(""))));
      done = to;
    }
    return [...parts, ...highlighted(characters.slice(done).join(""))];
  }

  /**
   * @param {FrameValue[]} values
   * @param {string[] | null} lines
   */
  valueNotes(values, lines) {
    const { steps } = this.page.run;
    return valuesInWords(values, lines).flatMap(({ value, text }) => {
      const { kind, span, activation, isOld } = value;
      if (kind === "arm") return isOld ? [] : [{ line: span[0], note: this.note(words.matched, { "data-outcome": "true" }) }];
      // The thread may have assigned the variable again in steps that were not recorded.
      const isUncertain = steps.data.is_partial && kind !== "argument" && activation !== positionOf(this.page.selection)?.activation;
      const note = this.note(text, { "data-outcome": kind === "condition" && outcomeOf(value), "data-old": isOld, title: isOld && words.earlierIteration });
      if (isUncertain) note.append(html("small", {}, say(words.asOf, { time: seconds(steps.activations[activation].at_us) })));
      return [{ line: span[0], note }];
    });
  }

  /** @param {{writes: number[], events: number[]}} effects */
  effectNotes({ writes, events }) {
    const { run } = this.page;
    /** @type {(items: number[], kind: string, describe: (item: number) => string) => HTMLElement[]} */
    const notes = (items, kind, describe) => {
      const shown = this.isExpanded ? items : items.slice(0, EFFECTS_MAX);
      const rest = shown.length < items.length ? [html("samp", {}, this.expander(say(words.more, { count: items.length - shown.length })))] : [];
      return [...shown.map((item) => this.note(describe(item), { class: kind })), ...rest];
    };
    return [...notes(writes, "write", (write) => writeInWords(run.variables.describe(write))), ...notes(events, "event", (event) => run.inWords(event))];
  }

  /**
   * @param {string} text
   * @param {Attributes} attributes
   */
  note(text, attributes) {
    if (this.isExpanded || text.length <= NOTE_LENGTH_MAX) return html("samp", attributes, text);
    // The outcome of a condition and the new value of a write come last.
    return html("samp", attributes, text.slice(0, NOTE_LENGTH_MAX - 40), this.expander(" … "), text.slice(-30));
  }

  /** @param {string} label */
  expander(label) {
    return button(label, () => this.page.adjust(() => (this.isExpanded = true)), { class: "link", title: words.showAll, "aria-description": words.showAll });
  }
}
