// The list of all events, with its filters. Only the visible rows have elements.
"use strict";

/** The height of a row, as in `style.css`. */
const ROW = 24;

class EventList {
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
    const filter = () => {
      page.view.classes = new Set(this.boxes.filter((box) => box.checked).map((box) => box.name));
      page.view.lostOnly = field("lostOnly").checked;
      page.view.search = field("search").value.toLowerCase();
      page.draw();
    };
    for (const id of ["classes", "lostOnly", "search"]) set(byId(id), { input: filter });
    set(byId("index"), { change: () => page.follow(Math.max(parseInt(field("index").value, 10), 0) || null) });
    set(byId("search"), { placeholder: words.search });
    set(this.box, { scroll: () => this.drawRows() });
  }

  draw() {
    const { box, page: { run, view, revision, player } } = this;
    const filters = JSON.stringify([revision, [...view.classes], view.lostOnly, view.search, view.index]);
    if (filters !== this.filters) {
      Object.assign(this, { filters, current: NaN, events: [...run.kind.keys()].filter((event) => view.isShown(event)) });
      this.room.style.height = `${this.events.length * ROW}px`;
      for (const one of this.boxes) one.checked = view.classes.has(one.name);
      if (field("search").value.toLowerCase() !== view.search) field("search").value = view.search;
      field("index").value = String(view.index ?? "");
      byId("count").textContent = this.events.length === 0 ? words.none : say(words.count, { count: this.events.length, all: run.length });
    }
    const current = view.event ?? player.moment.event;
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
    const { box, events, page: { view, player } } = this;
    const first = Math.max(Math.floor(box.scrollTop / ROW) - 2, 0);
    const shown = new Set(events.slice(first, first + Math.ceil(box.clientHeight / ROW) + 4));
    // The selected row must exist for screen readers.
    const selected = view.event !== null && view.isShown(view.event) ? view.event : null;
    if (selected !== null) shown.add(selected);
    render(this.room, [this.filters, [...shown], view.event, view.second, player.moment.event], () => [...shown].map((event) => this.row(event)));
    set(box, { "aria-activedescendant": selected !== null && `event${selected}` });
  }

  /** @param {number} event */
  row(event) {
    const { run, view, player } = this.page;
    const place = this.placeOf(event);
    return html("div", {
      id: `event${event}`, role: "option", "--top": `${place * ROW}px`,
      "aria-selected": String(event === view.event), "aria-posinset": place + 1, "aria-setsize": this.events.length,
      "data-marked": view.marked.has(event), "data-future": event > player.moment.event,
      click: (click) => this.page.choose(event, /** @type {MouseEvent} */ (click).shiftKey),
    }, html("small", {}, view.timeInWords(run.at[event])), " ", run.inWords(event));
  }
}
