// The list below the source: every recorded time that one line ran, and the controls that go from one to the next.
"use strict";

/** The number of hits that have rows at a time. */
const HITS_SHOWN = 60;

class HitList {
  /** The line that the reader has chosen; empty if the list is closed. */
  chosen = "";
  /** @type {number | null} The index of the first row, if the reader has paged away from the current moment. */
  first = null;
  element = html("section", { id: "hits", "aria-label": words.hits, hidden: true });

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
  }

  /** The first line of the statement that the chosen line stands for, if any. */
  get statement() {
    const { hits, source } = this.page;
    return hits.statementAt(this.chosen, () => source.textOf(this.chosen).lines);
  }

  /** The line whose hits are listed. */
  get location() {
    return this.chosen && (this.statement ?? this.chosen);
  }

  /** @param {string} location Empty to close the list. */
  show(location) {
    this.chosen = location;
    this.first = null;
    this.page.draw();
  }

  /** The hits of the line, the number of those before the moment that is shown, and the index of the one at it, or -1. */
  locate() {
    const { hits, source, player } = this.page;
    const all = hits.of(this.location);
    const now = hits.orderOf(source) ?? [player.time, Infinity, Infinity];
    const before = partitionPoint(all.length, (index) => compareOrders(all[index].order, now) < 0);
    return { all, before, current: before < all.length && compareOrders(all[before].order, now) === 0 ? before : -1 };
  }

  /**
   * @param {number} direction 1 or -1
   * @param {boolean} isOnSameNode
   */
  neighbour(direction, isOnSameNode) {
    const { all, before, current } = this.locate();
    let index = direction < 0 ? before - 1 : Math.max(before, current + 1);
    while (isOnSameNode && all[index] && all[index].node !== this.page.node) index += direction;
    return all[index];
  }

  /**
   * Goes to the previous or the next hit of the listed line, or else of the current one.
   * @param {number} direction 1 or -1
   * @param {boolean} isOnSameNode
   */
  step(direction, isOnSameNode) {
    this.chosen ||= this.page.source.location;
    const hit = this.neighbour(direction, isOnSameNode);
    if (hit) this.choose(hit);
    else this.page.draw();
  }

  /** @param {Hit} hit */
  choose(hit) {
    this.first = null;
    this.page.goToHit(hit, this.location);
  }

  draw() {
    const { page, element } = this;
    if (!page.source.isOpen) this.chosen = "";
    element.hidden = !this.chosen;
    if (!this.chosen) return;
    const { all, before, current } = this.locate();
    const first = Math.max(Math.min(this.first ?? before - HITS_SHOWN / 2, all.length - HITS_SHOWN), 0);
    const isNew = render(element, [page.revision, this.chosen, page.node, first, before, current], () => [
      this.header(all.length),
      ...this.hints(all.length).map((hint) => html("p", { class: "hint" }, ...withCode(hint))),
      all.length > 0 ? this.list(all, first, current) : "",
    ]);
    const list = element.querySelector("ol");
    if (!isNew || !list || this.first !== null) return;
    const rows = list.querySelectorAll("li:has(.item)");
    scrollToItem(list, rows[Math.min(before, all.length - 1) - first]);
  }

  /** @param {number} count */
  header(count) {
    const { hits, run, node } = this.page;
    const line = baseName(this.location);
    const isCertain = hits.isComplete && this.statement !== null;
    const never = run.verdict ? words.neverRanBefore : words.neverRan;
    const times = say(count === 1 ? words.once : words.times, { count });
    const title = count === 0 ? (isCertain ? never : words.notRecorded) : isCertain && hits.areMerged ? words.ran : words.ranAtLeast;
    const steppers = count === 0 ? [] : [this.stepper(words.anyServer, false), this.stepper(run.names[node], true)];
    return html("div", { class: "row" }, html("h2", { "aria-live": "polite" }, say(title, { line, times })), ...steppers,
      iconButton("remove", words.closeHits, () => this.show("")));
  }

  /**
   * @param {string} name
   * @param {boolean} isOnSameNode
   */
  stepper(name, isOnSameNode) {
    return stepButtons(name, (direction) => ({
      label: say(direction < 0 ? words.previousHit : words.nextHit, { name }),
      key: `${isOnSameNode ? "Shift " : ""}${direction < 0 ? "a" : "d"}`,
      isPossible: Boolean(this.neighbour(direction, isOnSameNode)),
      click: () => this.step(direction, isOnSameNode),
    }));
  }

  /** @param {number} count */
  hints(count) {
    const { hits, run, execution } = this.page;
    if (this.statement === null) return [execution.functionAt(this.chosen) ? words.noStatement : words.unknownLine];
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
    const { lines } = this.page.source.textOf(this.location);
    const shown = all.slice(first, first + HITS_SHOWN);
    /** @type {(text: string, count: number, to: number) => HTMLElement | string} */
    const pager = (text, count, to) => (count === 0 ? "" : html("li", { class: "hint" }, button(say(text, { count }), () => {
      this.first = to;
      this.page.draw();
    }, { class: "link" })));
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
    const { run, steps } = this.page;
    const { position, event } = hit;
    const time = position ? steps.momentOf(position).time : hit.order[0];
    const writes = position ? steps.effectsOf(position).writes.slice(0, EFFECTS_MAX) : [];
    const values = valuesInWords(steps.decode(hit.values), lines).map(({ text }) => text);
    const notes = [...values, ...writes.map((write) => writeInWords(run.variables.describe(write)))].join("; ");
    const name = run.names[hit.node];
    const about = event === null ? `${name}  ${say(words.thread, hit)}` : run.inWords(event);
    return html("button", { type: "button", class: "item", click: () => this.choose(hit) },
      html("small", {}, `${(time / 1e6).toFixed(6)} s`),
      html("span", {}, event !== null && run.node[event] !== hit.node ? `${name}  ${say(words.handling, { event: about })}` : about,
        notes && html("code", { title: notes }, notes)));
  }
}
