// The panels around the diagram: the minimap, the servers at the cursor, the selected event, and the event list. Text
// from a run is always inserted as text, never as HTML.
"use strict";

/** The height of a row in the event list, as in `style.css`. */
const ROW = 26;

/** The maximum number of log entries on a card. */
const CELLS = 14;

/** Creates an element with these attributes and children. */
function make(name, attributes = {}, ...children) {
  const element = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (key === "click") element.addEventListener("click", value);
    else if (value !== false) element.setAttribute(key, value === true ? "" : value);
  }
  element.append(...children);
  return element;
}

/** The minimap: terms or operations, messages and the failure. Dragging or clicking pans the view. */
class Minimap {
  constructor(canvas, run, view) {
    Object.assign(this, { canvas, run, view, back: null });
  }

  /** Draws the static background, once per size. */
  drawBack(width, height) {
    const back = Object.assign(document.createElement("canvas"), { width, height });
    const pen = back.getContext("2d");
    const { run } = this;
    const colour = colours();
    const x = (time) => (time / run.duration) * width;
    const row = Math.max((height - 12) / Math.max(run.servers || run.names.length - 1, 1), 2);
    run.stretches.forEach((stretches, node) => {
      for (const { from, to, term, role, isUp } of stretches) {
        if (!isUp || term === 0) continue;
        pen.fillStyle = LOOK.terms[(term - 1) % LOOK.terms.length];
        pen.globalAlpha = role === 2 ? 1 : 0.3;
        pen.fillRect(x(from), (node - 1) * row, Math.max(x(to) - x(from), 0.5), row - 1);
      }
    });
    pen.globalAlpha = 0.6;
    pen.fillStyle = colour.of("other");
    for (const { called, returned } of run.servers === 0 ? run.file.operations : []) {
      const [from, to] = [run.at[called], returned === null ? run.duration : run.at[returned]].map(x);
      pen.fillRect(from, (run.node[called] - 1) * row, Math.max(to - from, 1), row - 1);
    }
    pen.globalAlpha = 1;
    const counts = new Uint32Array(Math.ceil(width) + 1);
    run.ends.forEach((end) => counts[Math.floor(x(run.at[end]))]++);
    const most = Math.max(...counts, 1);
    pen.fillStyle = colour.ink;
    counts.forEach((count, place) => pen.fillRect(place, height - (11 * count) / most, 1, (11 * count) / most));
    if (run.file.verdict) {
      pen.fillStyle = colour.bad;
      pen.fillRect(x(run.file.verdict.at_us) - 1.5, 0, 3, height);
    }
    return back;
  }

  draw() {
    const scale = window.devicePixelRatio || 1;
    const [width, height] = [this.canvas.clientWidth * scale, this.canvas.clientHeight * scale].map(Math.round);
    if (this.back === null || this.back.width !== width) {
      Object.assign(this.canvas, { width, height });
      this.back = this.drawBack(width, height);
    }
    const pen = this.canvas.getContext("2d");
    pen.clearRect(0, 0, width, height);
    pen.drawImage(this.back, 0, 0);
    const times = [this.view.from, this.view.to].map((place) => this.view.scale.time(place));
    const [left, right] = times.map((time) => (time / this.run.duration) * width);
    pen.strokeStyle = colours().ink;
    pen.lineWidth = 2 * scale;
    pen.strokeRect(left, scale, Math.max(right - left, 3 * scale), height - 2 * scale);
  }

  placeAt(x) {
    return this.view.scale.place((x / this.canvas.clientWidth) * this.run.duration);
  }
}

/** A card for each group at the selected event, followed by its servers' cards if it is expanded. */
function groupCards(run, view, { fold, follow, followShard }) {
  const event = view.event ?? run.length - 1;
  const states = run.statesAfter(event);
  return run.groups.flatMap((group, place) => {
    const [nodes, isUnfolded] = [nodesOf(group), view.unfolded.has(group)];
    const named = (isMeant) => nodes.filter((node) => isMeant(states[node])).map((node) => make("span", {}, run.names[node]));
    const button = (shard) => make("button", {
      type: "button", id: `shard${shard}${group.letter}`, class: `shard term${place % LOOK.terms.length}`, "aria-label": say(words.shard, { shard }), "aria-pressed": String(shard === view.shard), click: () => followShard(shard),
    }, String(shard));
    const fields = [
      ...Object.entries(shardsAt(run, group, run.at[event])).map(([name, shards]) => [words[name], shards.map(button)]),
      [words.roles[2], named((state) => state.isUp && state.role === 2)],
      [words.down, named((state) => !state.isUp)],
    ].filter(([, values]) => values.length > 0);
    const heading = make("button", { type: "button", id: `group${group.letter}`, "aria-expanded": String(isUnfolded), click: () => fold(group) },
      make("span", { "aria-hidden": "true" }, isUnfolded ? "▾ " : "▸ "), say(words.group, group));
    const card = make("section", { class: "card group" }, make("h3", {}, heading),
      make("dl", {}, ...fields.map(([name, values]) => make("div", {}, make("dt", {}, name), make("dd", {}, ...values)))));
    card.style.borderLeftColor = LOOK.terms[place % LOOK.terms.length];
    return [card, ...(isUnfolded ? cards(run, event, (index) => follow(index, group), nodes) : [])];
  });
}

/** The servers' state after the selected event, with its changes highlighted. */
function cards(run, event, follow, nodes = nodesOf({ first: 1, servers: run.servers })) {
  if (event === null) return [];
  const states = run.statesAfter(event);
  const changes = run.changesOf(event);
  const lastIndex = Math.max(...nodes.map((node) => states[node].lastIndex()), 0);
  return nodes.map((node) => {
    const state = states[node];
    const changed = new Set(changes.filter((change) => change.server === node).map((change) => change.what));
    const field = (name, value, ...whats) => {
      const isNew = whats.some((what) => changed.has(what));
      const shown = isNew ? make("strong", { class: "changed" }, `${value} ●`, make("span", { class: "unseen" }, ` ${words.changed}`)) : value;
      return make("div", {}, make("dt", {}, name), make("dd", {}, shown));
    };
    const known = (index) => (index < 0 ? words.unknown : index);
    const fields = make("dl", {},
      field(words.term, state.term || words.unknown, WHAT.TERM),
      field(words.vote, state.vote < 0 ? "–" : run.peerName(node, state.vote), WHAT.VOTE),
      field(words.commit, known(state.commit), WHAT.COMMIT),
      field(words.applied, state.applied, WHAT.APPLIED));
    const role = state.isUp ? words.roles[state.role] : words.down;
    const isNew = changed.has(WHAT.ROLE) || changed.has(WHAT.UP);
    const heading = make("h3", {}, `${run.names[node]} `, make("span", { class: isNew ? "role changed" : "role" }, role + (isNew ? " ●" : "")));
    const card = make("section", { class: `card role${state.isUp ? state.role : "down"}` }, heading, fields, log(state, lastIndex, changed.has(WHAT.LOG), follow));
    if (state.cutOffFrom !== 0) {
      const others = nodes.map((peer) => run.names[peer]).filter((_, server) => state.cutOffFrom & (1 << server));
      card.append(make("p", {}, say(words.cutOff, { servers: others.join(", ") })));
    }
    return card;
  });
}

/** The tail of a log, one cell per entry, with the index above the term. Clicking a cell follows that entry. */
function log(state, lastIndex, isNew, follow) {
  const first = Math.max(lastIndex - CELLS + 1, 1);
  const cells = make("div", { class: isNew ? "log changed" : "log", role: "group", "aria-label": `${words.log}${isNew ? `, ${words.changed}` : ""}` });
  if (state.covered >= first) cells.append(make("span", { class: "covered" }, say(words.snapshot, { index: state.covered })));
  for (let index = Math.max(first, state.covered + 1); index <= state.lastIndex(); index++) {
    const term = state.log[index - state.covered - 1];
    const isCommitted = index <= Math.max(state.commit, state.applied);
    const cell = make("button", { type: "button", class: `cell term${(term - 1) % LOOK.terms.length}${isCommitted ? " committed" : ""}`, title: `${words.follow} ${index}`, click: () => follow(index) },
      make("small", {}, String(index)), String(term || words.unknown));
    cells.append(cell);
  }
  if (cells.childElementCount === 0) cells.append(make("span", { class: "covered" }, `${words.log}: ${words.emptyLog}`));
  return cells;
}

/** The events that the report lists, oldest first. */
function story(run, view, go) {
  const { verdict, operations } = run.file;
  if (!verdict) return [];
  const proof = operations.filter((one) => one.is_proof);
  const returned = (one) => (one.returned === null ? "" : say(words.returned, { time: view.timeInWords(run.at[one.returned]) }));
  const called = proof.map((one) => [one.called, `${run.names[run.node[one.called]]}  #${one.number} ${one.text}${returned(one)}`]);
  const told = [...called, ...verdict.told].sort((one, other) => one[0] - other[0]);
  const chain = new Set(verdict.chain.map((event) => run.sending[event]));
  return told.map(([event, text]) => {
    const isReason = chain.has(run.sending[event]);
    const step = make("button", { type: "button", class: event === view.event ? "event chosen" : "event", click: () => go(event) },
      make("span", { class: "time" }, view.timeInWords(run.at[event])), ` ${text}`);
    const number = verdict.told.findIndex((one) => one[0] === event && one[1] === text) + 1;
    if (view.shardStory) step.prepend(make("span", { class: "number" }, number || ""), " ");
    return make("li", { class: isReason ? "reason" : "" }, step);
  });
}

/** Details of the selected event, and its relation to a second selected event. */
function details(run, view, go) {
  const { event, second } = view;
  if (event === null) return [make("p", {}, words.noEvent)];
  const link = (target) => make("button", { type: "button", class: "event", click: () => go(target) }, `${view.timeInWords(run.at[target])}  ${run.inWords(target)}`);
  const parts = [make("p", { class: "this" }, make("span", { class: "time" }, view.timeInWords(run.at[event])), " ", run.inWords(event))];
  // A change that violates a rule gets no explanation, because no rule justifies it.
  const isWrong = event === run.file.verdict?.chain.at(-1);
  for (const change of run.changesOf(event)) {
    const [old, now] = [change.old, change.value].map((value) => valueInWords(run, change, value));
    const what = change.what === WHAT.LOG ? `${words.log} ${logInWords(change)}` : `${words.what[change.what]} ${old} → ${now}`;
    parts.push(make("p", { class: "change" }, make("strong", {}, what), change.rule && !isWrong ? `: ${words.rules[change.rule]}` : ""));
  }
  const cause = run.cause[event];
  parts.push(make("p", {}, `${words.reason}: `, cause < 0 ? words.noReason : link(cause)));
  parts.push(...aboutOperation(run, event));
  const { verdict } = run.file;
  if (verdict?.elsewhere && verdict.elsewhere[0] === event) {
    parts.push(make("p", {}, words.elsewhere), make("pre", {}, verdict.elsewhere[1]));
  }
  if (second !== null) parts.push(make("p", { class: "relation" }, link(second), make("br"), view.relation));
  return parts;
}

/** The entries that a log change added or removed. */
function logInWords({ first, value, old }) {
  return value < first ? say(words.logGone, { first, last: old }) : say(words.logNew, { first, last: value });
}

function valueInWords(run, { what, server }, value) {
  if (what === WHAT.ROLE) return words.roles[value];
  if (what === WHAT.UP) return value ? "" : words.down;
  if (what === WHAT.VOTE) return value < 0 ? "–" : run.peerName(server, value);
  return value < 0 ? words.unknown : String(value);
}

/** The checker's result for the operation that an event invokes or completes. */
function aboutOperation(run, event) {
  const operation = run.file.operations.find((one) => one.called === event || one.returned === event);
  if (!operation) return [];
  const parts = operation.is_proof ? [make("p", { class: "bad" }, words.proof)] : [];
  if (run.file.orders.length === 0) return parts;
  const order = run.file.orders[operation.order];
  if (!order) return [...parts, make("p", {}, words.unexplained)];
  const place = order.operations.indexOf(operation.number);
  const value = (of) => JSON.stringify(order.values[of] ?? "");
  const told = { place: place + 1, count: order.operations.length, before: value(place - 1), after: value(place) };
  return [...parts, make("p", {}, say(words.explained, told))];
}

/** The event list. Only the visible rows have DOM elements. */
class EventList {
  constructor(box, run, view, choose) {
    Object.assign(this, { box, run, view, choose, events: [] });
    this.room = make("div", { class: "room" });
    box.append(this.room);
    box.addEventListener("scroll", () => this.draw());
    box.addEventListener("click", (click) => {
      const row = click.target.closest("[data-event]");
      if (row) choose(Number(row.dataset.event), click.shiftKey);
    });
  }

  /** Shows these events, and scrolls the selected one into view. */
  update(events) {
    this.events = events;
    this.room.style.height = `${events.length * ROW}px`;
    const place = this.placeOf(this.view.event);
    if (place >= 0) {
      const [top, height] = [place * ROW, this.box.clientHeight];
      if (top < this.box.scrollTop + ROW || top > this.box.scrollTop + height - 2 * ROW) this.box.scrollTop = top - height / 2;
    }
    this.draw();
  }

  placeOf(event) {
    if (event === null) return -1;
    const place = partitionPoint(this.events.length, (one) => this.events[one] < event);
    return this.events[place] === event ? place : -1;
  }

  draw() {
    const first = Math.max(Math.floor(this.box.scrollTop / ROW) - 2, 0);
    const shown = this.events.slice(first, first + Math.ceil(this.box.clientHeight / ROW) + 4);
    // The selected row must exist for screen readers.
    const chosen = this.placeOf(this.view.event);
    const rows = shown.map((event, place) => this.row(event, first + place));
    if (chosen >= 0 && (chosen < first || chosen >= first + shown.length)) rows.push(this.row(this.view.event, chosen));
    this.room.replaceChildren(...rows);
    if (chosen >= 0) this.box.setAttribute("aria-activedescendant", `event${this.view.event}`);
    else this.box.removeAttribute("aria-activedescendant");
  }

  row(event, place) {
    const { run, view } = this;
    const isChosen = event === view.event;
    const marks = [isChosen || event === view.second ? "chosen" : "", view.marked.has(event) ? "marked" : ""].join(" ").trim();
    const row = make("div", {
      id: `event${event}`, role: "option", class: marks, "data-event": event, "aria-selected": String(isChosen), "aria-posinset": place + 1, "aria-setsize": this.events.length,
    }, make("span", { class: "time" }, view.timeInWords(run.at[event])), " ", run.inWords(event));
    row.style.top = `${place * ROW}px`;
    return row;
  }
}
