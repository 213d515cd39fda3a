// The list of all events, with its filters. Only the visible rows have elements.
import { CLASSES } from "../diagram/view.js";
import { byId, field, html, render, set } from "../dom.js";
import { partitionPoint } from "../model/file.js";
import { stepBy } from "../stepping.js";
import { say, words } from "../words.js";
/** @import { Page } from "../page.js" */

/** The height of a row, as in `style.css`. */
const ROW = 24;

export class EventList {
  box = byId("events");
  room = this.box.appendChild(html("div"));
  /** @type {number[]} The events that pass the filters. */
  events = [];
  filters = "";
  /** The event that was last scrolled to. */
  current = NaN;

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.boxes = CLASSES.map((name) => html("input", { type: "checkbox", name }));
    byId("classes").append(...CLASSES.map((name, place) => html("label", {}, this.boxes[place], words[name])));
    const filter = () => page.adjust(() => {
      page.view.classes = new Set(this.boxes.filter((box) => box.checked).map((box) => box.name));
      page.view.lostOnly = field("lostOnly").checked;
      page.view.search = field("search").value.toLowerCase();
    });
    for (const id of ["classes", "lostOnly", "search"]) set(byId(id), { input: filter });
    set(byId("index"), { change: () => page.follow(Math.max(parseInt(field("index").value, 10), 0) || null) });
    set(byId("search"), { placeholder: words.search });
    set(this.box, { scroll: () => this.drawRows(), keydown: (event) => {
      const direction = { ArrowUp: -1, ArrowDown: 1 }[/** @type {KeyboardEvent} */ (event).key];
      if (!direction) return;
      event.preventDefault();
      stepBy(page, direction, "event");
    } });
  }

  draw() {
    const { box, page: { run, view, revision, selection, state } } = this;
    const filters = JSON.stringify([revision, [...view.classes], view.lostOnly, view.search, selection.index]);
    if (filters !== this.filters) {
      Object.assign(this, { filters, current: NaN, events: [...run.kind.keys()].filter((event) => view.isShown(event)) });
      this.room.style.height = `${this.events.length * ROW}px`;
      for (const one of this.boxes) one.checked = view.classes.has(one.name);
      if (field("search").value.toLowerCase() !== view.search) field("search").value = view.search;
      field("index").value = String(selection.index ?? "");
      byId("count").textContent = this.events.length === 0 ? words.none : say(words.count, { count: this.events.length, all: run.length });
    }
    const current = selection.event ?? state.moment.event;
    const top = this.placeOf(current) * ROW;
    if (current !== this.current && (top < box.scrollTop || top > box.scrollTop + box.clientHeight - ROW)) box.scrollTop = top - box.clientHeight / 2;
    this.current = current;
    this.drawRows();
  }

  /** @param {number} event */
  placeOf(event) {
    return partitionPoint(this.events.length, (place) => this.events[place] < event);
  }

  drawRows() {
    const { box, events, page: { view, selection, state } } = this;
    const first = Math.max(Math.floor(box.scrollTop / ROW) - 2, 0);
    const shown = new Set(events.slice(first, first + Math.ceil(box.clientHeight / ROW) + 4));
    // The selected row must exist for screen readers.
    const selected = selection.event !== null && view.isShown(selection.event) ? selection.event : null;
    if (selected !== null) shown.add(selected);
    render(this.room, [this.filters, [...shown], selection.event, selection.second, state.moment.event], () => [...shown].map((event) => this.row(event)));
    set(box, { "aria-activedescendant": selected !== null && `event${selected}` });
  }

  /** @param {number} event */
  row(event) {
    const { run, view, selection, state } = this.page;
    const place = this.placeOf(event);
    return html("div", {
      id: `event${event}`, role: "option", "--top": `${place * ROW}px`,
      "aria-selected": String(event === selection.event), "aria-posinset": place + 1, "aria-setsize": this.events.length,
      "data-marked": view.marked.has(event), "data-future": event > state.moment.event,
      click: (click) => this.page.dispatch({ type: "event", event, isSecond: /** @type {MouseEvent} */ (click).shiftKey }),
    }, html("small", {}, view.timeInWords(run.at[event])), " ", run.inWords(event));
  }
}
