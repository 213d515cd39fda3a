// The list below the source: every recorded time that one line ran, and the controls that go from one to the next.
import { button, html, iconButton, render, scrollToItem, stepButtons, withCode } from "../dom.js";
import { baseName } from "../model/execution.js";
import { NOTHING_SELECTED, locateHits, neighbouringHit } from "../model/selection.js";
import { say, words } from "../words.js";
import { EFFECTS_MAX, valuesInWords, writeInWords } from "./listing.js";
/** @import { Hit } from "../model/hits.js" */
/** @import { Page } from "../page.js" */

/** The number of hits that have rows at a time. */
const HITS_SHOWN = 60;

export class HitList {
  /** The index of the first row, if the reader has paged away from the moment of this selection. */
  paged = { first: 0, selection: NOTHING_SELECTED };
  element = html("section", { id: "hits", "aria-label": words.hits, hidden: true });

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
  }

  draw() {
    const { page, element } = this;
    const { run, selection } = page;
    element.hidden = !selection.hitLine;
    if (!selection.hitLine) return;
    const { all, before, current } = locateHits(run, selection);
    const isPaged = this.paged.selection === selection;
    const first = Math.max(Math.min(isPaged ? this.paged.first : before - HITS_SHOWN / 2, all.length - HITS_SHOWN), 0);
    const isNew = render(element, [page.revision, selection.hitLine, page.node, first, before, current], () => [
      this.header(all.length),
      ...this.hints(all.length).map((hint) => html("p", { class: "hint" }, ...withCode(hint))),
      all.length > 0 ? this.list(all, first, current) : "",
    ]);
    const list = element.querySelector("ol");
    if (!isNew || !list || isPaged) return;
    const rows = list.querySelectorAll("li:has(.item)");
    scrollToItem(list, rows[Math.min(before, all.length - 1) - first]);
  }

  /** @param {number} count */
  header(count) {
    const { run, node, selection: { hitLine } } = this.page;
    const { hits } = run;
    const line = baseName(hits.lineFor(hitLine));
    const isCertain = hits.isComplete && hits.statementAt(hitLine) !== null;
    const never = run.verdict ? words.neverRanBefore : words.neverRan;
    const times = say(count === 1 ? words.once : words.times, { count });
    const title = count === 0 ? (isCertain ? never : words.notRecorded) : isCertain && hits.areMerged ? words.ran : words.ranAtLeast;
    const steppers = count === 0 ? [] : [this.stepper(words.anyServer, false), this.stepper(run.names[node], true)];
    return html("div", { class: "row" }, html("h2", { "aria-live": "polite" }, say(title, { line, times })), ...steppers,
      iconButton("remove", words.closeHits, () => this.page.dispatch({ type: "listHits", location: "" })));
  }

  /**
   * @param {string} name
   * @param {boolean} isOnSameNode
   */
  stepper(name, isOnSameNode) {
    return stepButtons(name, (direction) => ({
      label: say(direction < 0 ? words.previousHit : words.nextHit, { name }),
      key: `${isOnSameNode ? "Shift " : ""}${direction < 0 ? "a" : "d"}`,
      isPossible: Boolean(neighbouringHit(this.page.run, this.page.selection, { direction, isOnSameNode })),
      click: () => this.page.dispatch({ type: "nextHit", direction, isOnSameNode }),
    }));
  }

  /** @param {number} count */
  hints(count) {
    const { run, selection: { hitLine } } = this.page;
    const { hits, execution } = run;
    if (!execution.data?.functions.length) return [words.noStatements];
    if (hits.statementAt(hitLine) === null) return [execution.functionAt(hitLine) ? words.noStatement : words.unknownLine];
    const hints = [];
    if (!hits.isComplete && run.file.steps) hints.push(count === 0 ? `${words.longRun} ${words.logToRecord}` : words.longRun);
    else if (!hits.isComplete) hints.push(`${words.onlyEvents} ${words.logToRecord}`);
    return hints;
  }

  /**
   * @param {Hit[]} all
   * @param {number} first
   * @param {number} current
   */
  list(all, first, current) {
    const { page } = this;
    const { lines } = page.run.sourceOf(page.selection.hitLine);
    const shown = all.slice(first, first + HITS_SHOWN);
    /** @type {(text: string, count: number, to: number) => HTMLElement | string} */
    const pager = (text, count, to) => (count === 0 ? "" : html("li", { class: "hint" },
      button(say(text, { count }), () => page.adjust(() => (this.paged = { first: to, selection: page.selection })), { class: "link" })));
    return html("ol", { class: "list" },
      pager(words.earlierHits, first, first - HITS_SHOWN),
      ...shown.map((hit, index) => html("li", { "aria-current": first + index === current && "true" }, this.row(hit, lines))),
      pager(words.laterHits, all.length - first - shown.length, first + HITS_SHOWN));
  }

  /**
   * @param {Hit} hit
   * @param {string[] | null} lines
   */
  row(hit, lines) {
    const { run } = this.page;
    const { steps } = run;
    const { position, event } = hit;
    const time = position ? steps.momentOf(position).time : hit.order[0];
    const writes = position ? steps.effectsOf(position).writes.slice(0, EFFECTS_MAX) : [];
    const values = valuesInWords(steps.decode(hit.values), lines).map(({ text }) => text);
    const notes = [...values, ...writes.map((write) => writeInWords(run.variables.describe(write)))].join("; ");
    const name = run.names[hit.node];
    const about = event === null ? `${name}  ${say(words.thread, hit)}` : run.inWords(event);
    return html("button", { type: "button", class: "item", click: () => this.page.dispatch({ type: "hit", hit }) },
      html("small", {}, `${(time / 1e6).toFixed(6)} s`),
      html("span", {}, event !== null && run.node[event] !== hit.node ? `${name}  ${say(words.handling, { event: about })}` : about,
        notes && html("code", { title: notes }, notes)));
  }
}
