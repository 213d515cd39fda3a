// The search box that opens a source file, a line, or a function by its name.
import { byId, field, html, scrollToItem, set } from "../dom.js";
import { baseName } from "../model/execution.js";
import { compareOrders } from "../model/hits.js";
import { words } from "../words.js";
/** @import { Page } from "../page.js" */

/** @typedef {{name: string, file: string, line: number | null}} Target A file has no line. */

/** The most matches that are listed. */
const MATCHES_MAX = 40;

/** The definition of a function with its name, but not a declaration that ends on this line. */
const FUNCTION_HEAD = /^\s*(?:(?:pub(?:\([^)]*\))?|const|async|unsafe)\s+)*fn\s+(?:r#)?([\p{L}\p{N}_]+)(?!.*;\s*$)/u;

/**
 * The files and the functions whose names contain the query, best first. `server.rs:12` asks for a line.
 * @param {Map<string, string>} sources
 * @param {string} query
 * @param {string[]} used The files that have run, which come first.
 * @returns {Target[]}
 */
function findTargets(sources, query, used) {
  const [, wanted = "", number] = /^(.*?)(?::(\d+))?$/.exec(query.trim().toLowerCase().replaceAll("\\", "/")) ?? [];
  /** @type {Target[]} */
  const targets = [];
  for (const [file, text] of sources) {
    const lines = text.split("\n");
    const line = number === undefined ? null : Math.max(Math.min(Number(number), lines.length), 1);
    if (file.toLowerCase().includes(wanted)) targets.push({ name: baseName(file), file, line });
    if (wanted === "" || line !== null) continue;
    lines.forEach((code, index) => {
      const name = FUNCTION_HEAD.exec(code)?.[1];
      if (name?.toLowerCase().includes(wanted)) targets.push({ name, file, line: index + 1 });
    });
  }
  /** @param {Target} target */
  const rank = ({ name, file }) => [Number(!used.includes(file)), Number(name.toLowerCase() !== wanted), Number(!name.toLowerCase().startsWith(wanted))];
  return targets.sort((one, other) => compareOrders(rank(one), rank(other))).slice(0, MATCHES_MAX);
}

export class Finder {
  input = field("find");
  /** @type {Target[]} */
  targets = [];
  selected = 0;

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    set(this.input, {
      placeholder: words.find, input: () => this.search(), focus: () => this.search(), blur: () => this.draw(),
      keydown: (event) => this.press(/** @type {KeyboardEvent} */ (event)),
    });
    // The box must keep the focus until the click has arrived.
    set(byId("found"), { mousedown: (event) => event.preventDefault() });
  }

  search() {
    const { sources = new Map(), execution } = this.page.run;
    this.targets = findTargets(sources, this.input.value, execution.data?.files.map(({ path }) => path) ?? []);
    this.selected = 0;
    this.draw();
  }

  /** @param {KeyboardEvent} event */
  press(event) {
    const direction = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (event.isComposing || this.targets.length === 0) return;
    if (event.key === "Enter") this.open(this.targets[this.selected]);
    if (!direction) return;
    event.preventDefault();
    this.selected = (this.selected + direction + this.targets.length) % this.targets.length;
    this.draw();
  }

  /** @param {Target} target */
  open({ file, line }) {
    this.input.value = "";
    this.input.blur();
    this.page.dispatch({ type: "line", location: `${file}:${line ?? 1}` });
    this.page.dispatch({ type: "listHits", location: line === null ? "" : `${file}:${line}` });
  }

  draw() {
    const { input, targets, selected } = this;
    const isOpen = document.activeElement === input;
    const list = set(byId("found"), { hidden: !isOpen });
    set(input, { "aria-expanded": String(isOpen), "aria-activedescendant": isOpen && targets.length > 0 && `found${selected}` });
    const options = targets.map((target, index) =>
      html("li", { id: `found${index}`, role: "option", class: "item", "aria-selected": String(index === selected), click: () => this.open(target) },
        html("code", {}, target.name), html("small", {}, target.line === null ? target.file : `${target.file}:${target.line}`)));
    list.replaceChildren(...(options.length > 0 ? options : [html("li", { role: "option", class: "hint", "aria-disabled": "true" }, words.notFound)]));
    scrollToItem(list, options[selected]);
  }
}
