// Draws the visible part of a run: time runs from left to right, with one lane per node.
//
// `picture/drawing/` draws static diagrams by the same rules, with the sizes and colours of `theme.json`.
import { KIND, ROLES, partitionPoint } from "../model/file.js";
import { words } from "../words.js";
import { Labels } from "./labels.js";
import LOOK from "../theme.json" with { type: "json" };

/** The maximum number of messages drawn at once. Beyond that, the least informative are hidden. */
const MESSAGES_MAX = 700;

/** The maximum number of other events drawn at once. */
const MARKS_MAX = 3000;

/** The kinds of event that appear as text on client lanes. */
const NOTES = [KIND.NOTE, KIND.FAULT, KIND.CRASHED];

/** The order in which messages are hidden. */
const TELLING = ["heartbeats", "clients", "appends", "snapshots", "votes"];

/** Above this many messages, only the marked ones are labelled. */
const LABELS_MAX = 30;

/** Half the width of the failure marker. */
const FAILURE_MARK = 26;

/** The colours for the page's light or dark mode. */
function colours() {
  const theme = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const pick = (entry) => entry[theme];
  return { ink: pick(LOOK.ink), bad: pick(LOOK.bad), good: pick(LOOK.good), of: (name) => pick(LOOK.messages[name]) };
}

const STROKES = { votes: "vote", appends: "append", heartbeats: "heartbeat", snapshots: "snapshot", clients: "other", others: "other" };

export class Lanes {
  constructor(canvas, run, view) {
    Object.assign(this, { canvas, run, view, drawn: 0, hidden: 0, shapes: [] });
    /** The width of the column of lane names. */
    this.names = Math.max(LOOK.lane.names, ...run.names.slice(1).map((name) => 8 * name.length + 10));
    this.layOut();
  }

  layOut() {
    this.lanes = [];
    let top = 0;
    const add = (node, height) => {
      this.lanes[node] = { top, height, middle: top + height / 2 };
      top += height;
    };
    add(0, LOOK.lane.test);
    this.packClients(add);
    for (let node = 1; node <= this.run.servers; node++) add(node, LOOK.lane.server);
    this.height = top + 22;
  }

  /** Assigns each operation a row in its client's lane, so that overlapping operations get different rows. */
  packClients(add) {
    const { run } = this;
    this.operations = run.file.operations.map((operation) => ({ ...operation, row: 0 }));
    for (let node = run.servers + 1; node < run.names.length; node++) {
      const ends = [];
      for (const operation of this.operations.filter((one) => run.node[one.called] === node)) {
        const from = run.at[operation.called];
        const free = ends.findIndex((end) => end <= from);
        operation.row = free < 0 ? ends.length : free;
        ends[operation.row] = operation.returned === null ? Infinity : run.at[operation.returned];
      }
      add(node, LOOK.lane.client * Math.max(ends.length, 1));
    }
  }

  get width() {
    return this.canvas.clientWidth;
  }

  /** The x coordinate of an event. */
  x(event) {
    return this.xOfPlace(this.view.scale.places[event]);
  }

  xOfTime(time) {
    return this.xOfPlace(this.view.scale.place(time));
  }

  xOfPlace(place) {
    const { from, to } = this.view;
    return this.names + ((place - from) / (to - from)) * (this.width - this.names);
  }

  placeAt(x) {
    const { from, to } = this.view;
    return from + ((x - this.names) / (this.width - this.names)) * (to - from);
  }

  draw(time) {
    this.time = time;
    const scale = window.devicePixelRatio || 1;
    const [width, height] = [Math.round(this.width * scale), Math.round(this.height * scale)];
    if (this.canvas.width !== width || this.canvas.height !== height) {
      Object.assign(this.canvas, { width, height });
      this.canvas.style.height = `${this.height}px`;
    }
    this.pen = this.canvas.getContext("2d");
    this.pen.setTransform(scale, 0, 0, scale, 0, 0);
    this.colours = { ...colours(), paper: getComputedStyle(this.canvas).backgroundColor };
    this.shapes = [];
    this.labels = new Labels(this.pen, this.colours.paper);
    this.drawn = 0;
    /** The visible time range. */
    [this.from, this.to] = [this.view.scale.time(this.view.from), this.view.scale.time(this.view.to)];
    this.pen.fillStyle = this.colours.paper;
    this.pen.fillRect(0, 0, this.width, this.height);
    this.pen.save();
    this.pen.beginPath();
    this.pen.rect(this.names, 0, this.width - this.names, this.height);
    this.pen.clip();
    this.drawServers();
    this.drawOperations();
    this.drawNotes();
    this.drawMessages();
    this.drawMarks();
    this.drawTest();
    this.drawAxis();
    this.drawCursor();
    this.labels.draw();
    this.pen.restore();
    this.drawNames();
    this.labels.draw();
  }

  /** Queues a label, shortened to fit `room`, and returns its width. Optional labels yield to all others. */
  text(text, x, y, { colour = this.colours.ink, align = "left", weight = "", room = Infinity, isOptional = false } = {}) {
    this.pen.font = `${weight} 12px system-ui, sans-serif`;
    let shown = text;
    if (this.pen.measureText(shown).width > room) {
      while (shown.length > 1 && this.pen.measureText(`${shown}…`).width > room) shown = shown.slice(0, -1);
      shown = shown.length > 2 ? `${shown}…` : "";
    }
    return this.labels.add(shown, x, y, { colour, align, isOptional });
  }

  /** The first of these strings that fits; "" if none does. */
  fitting(texts, room, weight = "") {
    this.pen.font = `${weight} 12px system-ui, sans-serif`;
    return texts.find((text) => this.pen.measureText(text).width <= room) ?? "";
  }

  line(points, { colour, width = 1, dash = [] }) {
    this.pen.strokeStyle = colour;
    this.pen.lineWidth = width;
    this.pen.setLineDash(dash);
    this.pen.beginPath();
    points.forEach(([x, y], place) => (place === 0 ? this.pen.moveTo(x, y) : this.pen.lineTo(x, y)));
    this.pen.stroke();
    this.pen.setLineDash([]);
  }

  isDrawn(event) {
    return this.view.isShown(event);
  }

  drawServers() {
    for (let node = 1; node <= this.run.servers; node++) this.drawServer(node);
  }

  /** Draws a server's lane. The colour and number show the term, and the line style shows the role. */
  drawServer(node) {
    const { top, height, middle } = this.lanes[node];
    const { from, to } = this;
    let labelled = -Infinity;
    for (const stretch of this.run.stretches[node]) {
      if (stretch.to < from || stretch.from > to) continue;
      const left = Math.max(this.xOfTime(stretch.from), this.names);
      const right = Math.min(this.xOfTime(stretch.to), this.width);
      this.drawn++;
      if (stretch.term > 0) {
        this.pen.globalAlpha = stretch.isUp ? LOOK.tint : LOOK.tint / 3;
        this.pen.fillStyle = LOOK.terms[(stretch.term - 1) % LOOK.terms.length];
        this.pen.fillRect(left, top + 4, right - left, height - 8);
        this.pen.globalAlpha = 1;
      }
      if (stretch.isUp) this.drawRole(stretch, left, right, middle);
      else this.drawDown(left, right, top + 4, height - 8);
      const term = stretch.term ? [`${words.term} ${stretch.term}, ${words[ROLES[stretch.role]]}`, `${words.term} ${stretch.term}`, `${stretch.term}`] : [];
      const weight = stretch.isUp && stretch.role === 2 ? "bold" : "";
      const says = this.fitting(stretch.isUp ? term : [words.down], right - left - 6, weight);
      if (says && left >= labelled) labelled = left + this.text(says, left + 4, top + 13, { weight }) + 8;
    }
  }

  /** A thin line for a follower, a double one for a candidate, a bar for a leader; dotted while partitioned. */
  drawRole({ role, isCutOff }, left, right, middle) {
    const dash = isCutOff ? [2, 5] : [];
    const colour = this.colours.ink;
    if (role === 1) {
      this.line([[left, middle - 2.5], [right, middle - 2.5]], { colour, width: 1.5, dash });
      this.line([[left, middle + 2.5], [right, middle + 2.5]], { colour, width: 1.5, dash });
    } else {
      this.line([[left, middle], [right, middle]], { colour, width: role === 2 ? 7 : 1.5, dash: role === 2 && isCutOff ? [6, 5] : dash });
    }
  }

  drawDown(left, right, top, height) {
    this.pen.save();
    this.pen.beginPath();
    this.pen.rect(left, top, right - left, height);
    this.pen.clip();
    const first = Math.floor((left - height) / 9) * 9;
    for (let x = first; x < right; x += 9) {
      this.line([[x, top + height], [x + height, top]], { colour: this.colours.ink, width: 0.8 });
    }
    this.pen.restore();
  }

  /** An event's opacity: the causal path to the selected event stands out, and concurrent events fade. */
  opacity(event) {
    const { cone, marked } = this.view;
    if (marked.has(event) || marked.has(this.run.sending[event])) return 1;
    if (cone !== null && cone[event] === 0) return 0.12;
    return marked.size > 1 ? 0.45 : 0.85;
  }

  drawMessages() {
    const { run, view } = this;
    const visible = Object.fromEntries([...TELLING, "others"].map((name) => [name, []]));
    const start = partitionPoint(run.ends.length, (place) => run.at[run.ends[place]] < this.from);
    let count = 0;
    for (let place = start; place < run.ends.length; place++) {
      const end = run.ends[place];
      if (run.at[end] > this.to + run.longestWay) break;
      const sent = run.sending[end];
      if (run.at[sent] > this.to || !this.isDrawn(end)) continue;
      visible[run.classOf(end)].push(end);
      count++;
    }
    const isMarked = (end) => view.marked.has(end) || view.marked.has(run.sending[end]);
    this.hidden = 0;
    for (const name of TELLING) {
      if (count <= MESSAGES_MAX) break;
      const kept = visible[name].filter(isMarked);
      this.hidden += visible[name].length - kept.length;
      count -= visible[name].length - kept.length;
      visible[name] = kept;
    }
    // Marked messages are drawn last, but labelled first.
    const messages = ["others", ...TELLING].flatMap((name) => visible[name].map((end) => ({ end, name, isMarked: isMarked(end) })));
    messages.sort((one, other) => one.isMarked - other.isMarked);
    for (const { end, name, isMarked: isOnWay } of messages) this.drawMessage(end, name, isOnWay);
    for (const { end, isMarked: isOnWay } of messages.reverse()) {
      if (isOnWay || count <= LABELS_MAX) this.drawLabel(end);
    }
  }

  /** Draws a slanted line from send to delivery. For a lost message, it stops partway and ends in a cross. */
  drawMessage(end, name, isMarked) {
    const { run } = this;
    const sent = run.sending[end];
    const stroke = LOOK.messages[STROKES[name]];
    const [from, to] = [this.lanes[run.node[sent]], this.lanes[run.other[sent]]];
    const isLost = run.kind[end] === KIND.LOST;
    const [x1, y1] = [this.x(sent), from.middle];
    let [x2, y2] = [this.x(end), to.middle];
    if (isLost) [x2, y2] = [Math.max(x2, x1 + 14), y1 + (y2 - y1) * 0.45];
    const colour = isLost ? this.colours.bad : this.colours.of(STROKES[name]);
    this.pen.globalAlpha = this.opacity(end);
    if (isMarked) this.line([[x1, y1], [x2, y2]], { colour: this.colours.paper, width: stroke.width + 5 });
    this.line([[x1, y1], [x2, y2]], { colour, width: stroke.width + (isMarked ? 1.5 : 0), dash: run.kind[sent] === KIND.REPLY && stroke.dash.length === 0 ? [5, 2] : stroke.dash });
    if (isLost) {
      this.line([[x2 - 4, y2 - 4], [x2 + 4, y2 + 4]], { colour, width: 2 });
      this.line([[x2 - 4, y2 + 4], [x2 + 4, y2 - 4]], { colour, width: 2 });
    } else {
      const angle = Math.atan2(y2 - y1, x2 - x1);
      const tip = (turn) => [x2 - 8 * Math.cos(angle + turn), y2 - 8 * Math.sin(angle + turn)];
      this.line([tip(0.4), [x2, y2], tip(-0.4)], { colour, width: 1.5 });
    }
    this.pen.globalAlpha = 1;
    this.drawn++;
    this.shapes.push({ event: end, x1, y1, x2, y2, colour });
  }

  /** Queues a label along a message's line. */
  drawLabel(end) {
    this.labels.addAlong(this.run.labelOf(end), this.shapes.find((shape) => shape.event === end));
  }

  /** Small markers for saves, commands, crashes and stalls. */
  drawMarks() {
    const { run } = this;
    const [first, last] = [run.lastBefore(this.from) + 1, run.lastBefore(this.to)];
    if (last - first > MARKS_MAX) return;
    for (let event = first; event <= last; event++) {
      const [kind, node] = [run.kind[event], run.node[event]];
      if (!run.isServer(node) || !this.isDrawn(event)) continue;
      const { middle, top } = this.lanes[node];
      const x = this.x(event);
      this.pen.globalAlpha = this.opacity(event);
      if (kind === KIND.STALLED) {
        const right = this.xOfTime(run.at[event] + run.last[event]);
        this.line([[x, top + 8], [right, top + 8]], { colour: this.colours.bad, width: 3, dash: [3, 2] });
      } else if (kind === KIND.SAVED || kind === KIND.TOOK || kind === KIND.APPLIED) {
        this.pen.fillStyle = kind === KIND.TOOK ? this.colours.of("append") : this.colours.ink;
        const [size, y] = [kind === KIND.TOOK ? 7 : 4, middle + (kind === KIND.APPLIED ? 12 : kind === KIND.SAVED ? 8 : -10)];
        this.pen.fillRect(x - size / 2, y - size / 2, size, size);
      } else if (kind === KIND.CRASHED || kind === KIND.STARTED) {
        this.line([[x, top + 4], [x, top + LOOK.lane.server - 4]], { colour: kind === KIND.CRASHED ? this.colours.bad : this.colours.good, width: 3 });
      } else continue;
      this.pen.globalAlpha = 1;
      this.drawn++;
      this.shapes.push({ event, x1: x, y1: middle - 10, x2: x, y2: middle + 12 });
    }
    this.pen.globalAlpha = 1;
  }

  /** Client operations, from invocation to response. */
  drawOperations() {
    const { run, view } = this;
    for (const operation of this.operations) {
      const end = operation.returned === null ? run.end : run.at[operation.returned];
      if (end < this.from || run.at[operation.called] > this.to) continue;
      const { top } = this.lanes[run.node[operation.called]];
      const y = top + operation.row * LOOK.lane.client + 3;
      const left = Math.max(this.x(operation.called), this.names - 2);
      const right = Math.max(Math.min(this.xOfTime(end), this.width + 2), left + 2);
      const height = LOOK.lane.client - 6;
      const isMarked = operation.is_proof || view.marked.has(operation.called);
      // Concurrent operations stay readable, even though they are unrelated to the selected event.
      const opacity = Math.max(this.opacity(operation.called), 0.6);
      this.pen.globalAlpha = opacity * 0.18;
      this.pen.fillStyle = this.colours.of("other");
      this.pen.fillRect(left, y, right - left, height);
      this.pen.globalAlpha = opacity;
      this.line([[left, y], [right, y], [right, y + height], [left, y + height], [left, y]], {
        colour: isMarked ? this.colours.bad : this.colours.of("other"), width: isMarked ? 2.5 : 1, dash: operation.returned === null ? [4, 3] : [],
      });
      this.text(run.isExperiment ? operation.text : `#${operation.number} ${operation.text}`, left + 5, y + height / 2 + 1, { room: right - left - 10 });
      this.pen.globalAlpha = 1;
      this.drawn++;
      this.shapes.push({ event: operation.called, x1: left, y1: y + height / 2, x2: right, y2: y + height / 2 });
    }
    this.drawOrder();
  }

  /** Draws notes for clients with no operations. Each goes after its event, or before it if that fits better. */
  drawNotes() {
    const { run } = this;
    const [first, last] = [run.lastBefore(this.from) + 1, run.lastBefore(this.to)];
    // A shard timeline always shows a controller's pauses and crashes, regardless of its length.
    const kinds = last - first <= MARKS_MAX ? NOTES : this.view.story ? [KIND.FAULT, KIND.CRASHED] : [];
    if (kinds.length === 0) return;
    const busy = new Set(this.operations.map((operation) => run.node[operation.called]));
    const notes = run.names.map(() => []);
    for (let event = first; event <= last; event++) {
      const node = run.node[event];
      if (node > run.servers && !busy.has(node) && kinds.includes(run.kind[event]) && this.isDrawn(event)) notes[node].push(event);
    }
    for (const events of notes) {
      let free = this.names;
      events.forEach((event, place) => {
        const { top, height, middle } = this.lanes[run.node[event]];
        const [x, next] = [this.x(event), place + 1 < events.length ? this.x(events[place + 1]) : this.width];
        this.line([[x, top + 5], [x, top + height - 5]], { colour: this.colours.of("other"), width: 2 });
        // A step of a shard timeline has its own label.
        const isStep = this.view.story && run.file.verdict.told.some(([told]) => told === event);
        const [says, after, before] = [isStep ? "" : run.textOf(event), next - x - 8, x - free - 8];
        if (after >= before || this.fitting([says], after)) {
          free = x + 4 + this.text(says, x + 4, middle + 1, { room: after, isOptional: true });
        } else {
          this.text(says, x - 4, middle + 1, { room: before, align: "right", isOptional: true });
          free = x;
        }
        this.drawn++;
        this.shapes.push({ event, x1: x, y1: top, x2: x, y2: top + height });
      });
    }
  }

  /** The linearization points of the partial linearization that contains the selected operation. */
  drawOrder() {
    const { run, view } = this;
    const chosen = this.operations.find((one) => one.called === view.selection.event || one.returned === view.selection.event);
    const order = chosen && chosen.order !== null ? run.file.orders[chosen.order] : null;
    if (!order) return;
    const byNumber = new Map(this.operations.map((one) => [one.number, one]));
    let moment = 0;
    let last = null;
    order.operations.forEach((number, place) => {
      const operation = byNumber.get(number);
      if (!operation) return;
      moment = Math.max(moment, run.at[operation.called]);
      const { top } = this.lanes[run.node[operation.called]];
      const point = [this.xOfTime(moment) + 3, top + operation.row * LOOK.lane.client + LOOK.lane.client / 2];
      if (last) this.line([last, point], { colour: this.colours.good, width: 1.2 });
      this.pen.fillStyle = this.colours.good;
      this.pen.beginPath();
      this.pen.arc(...point, 4, 0, 7);
      this.pen.fill();
      if (order.operations.length <= 60) this.text(String(place + 1), point[0], point[1] - 10, { colour: this.colours.good, align: "center" });
      last = point;
    });
  }

  /** The test's network changes and checks, and the failure. */
  drawTest() {
    const { run } = this;
    const { middle } = this.lanes[0];
    const [first, last] = [run.lastBefore(this.from) + 1, run.lastBefore(this.to)];
    const { verdict } = run;
    const failure = verdict ? this.xOfTime(verdict.at_us) : Infinity;
    let free = this.names;
    let drawn = -Infinity;
    for (let event = first; event <= last; event++) {
      const kind = run.kind[event];
      if (run.node[event] !== 0 || (kind !== KIND.NETWORK && kind !== KIND.CHECKED && kind !== KIND.NOTE)) continue;
      const x = this.x(event);
      // Overlapping markers would be indistinguishable.
      if (x - drawn < 5) continue;
      drawn = x;
      const isCheck = kind === KIND.CHECKED;
      this.line([[x, middle + 6], [x, isCheck ? middle + 13 : this.height - 22]], { colour: isCheck ? this.colours.good : this.colours.ink, width: isCheck ? 3 : 0.6, dash: isCheck ? [] : [2, 4] });
      this.drawn++;
      this.shapes.push({ event, x1: x, y1: middle - 10, x2: x, y2: middle + 13 });
      if (x < free) continue;
      const says = `${isCheck ? "✓ " : ""}${run.textOf(event)}`;
      // The failure marker and the edge limit the room to the right.
      const end = Math.min(this.width, x < failure ? failure - FAILURE_MARK : Infinity);
      const before = this.fitting([says], end - x - 4) ? "" : this.fitting([says], x - free - 4);
      if (before) this.text(before, x - 4, middle - 2, { align: "right", isOptional: true });
      else free = x + this.text(says, x + 2, middle - 2, { room: Math.min(260, end - x - 4), isOptional: true }) + 12;
    }
    if (!verdict) return;
    this.line([[failure, 0], [failure, this.height - 20]], { colour: this.colours.bad, width: 2 });
    if (failure < this.names || failure > this.width) return;
    const x = Math.min(Math.max(failure, this.names + FAILURE_MARK), this.width - FAILURE_MARK);
    this.pen.fillStyle = this.colours.bad;
    this.pen.fillRect(x - FAILURE_MARK, 1, 2 * FAILURE_MARK, 15);
    this.text(words.failureMark, x, 9, { colour: this.colours.paper, align: "center", weight: "bold" });
  }

  drawAxis() {
    const room = 118;
    const { scale } = this.view;
    for (let x = this.names + room / 2; x < this.width - room / 3; x += room) {
      const time = scale.time(this.placeAt(x));
      this.line([[x, this.height - 22], [x, this.height - 16]], { colour: this.colours.ink });
      this.text(this.view.timeInWords(time), x, this.height - 8, { align: "center" });
    }
  }

  drawCursor() {
    const { event, second } = this.view.selection;
    const now = this.xOfTime(this.time);
    this.line([[now, 16], [now, this.height - 22]], { colour: this.colours.ink, width: 1.5 });
    for (const [chosen, dash] of [[event, []], [second, [4, 3]]]) {
      if (chosen === null) continue;
      const x = this.x(chosen);
      const { middle } = this.lanes[this.run.node[chosen]];
      this.pen.strokeStyle = this.colours.ink;
      this.pen.lineWidth = 2.5;
      this.pen.setLineDash(dash);
      this.pen.beginPath();
      this.pen.arc(x, middle, 9, 0, 7);
      this.pen.stroke();
      this.pen.setLineDash([]);
    }
  }

  drawNames() {
    this.run.names.forEach((name, node) => {
      const lane = this.lanes[node];
      if (lane.height === 0) return;
      this.text(node === 0 ? words.test : name, 6, lane.middle, { weight: "bold", room: this.names - 10 });
      this.line([[0, lane.top], [this.width, lane.top]], { colour: this.colours.ink, width: 0.15 });
    });
  }

  /** The event under the pointer or, failing that, the preceding event in that lane. */
  eventAt(x, y) {
    let nearest = null;
    let least = 8;
    for (const shape of this.shapes) {
      const distance = distanceTo(shape, x, y);
      if (distance < least) [nearest, least] = [shape.event, distance];
    }
    if (nearest !== null) return nearest;
    const node = this.lanes.findIndex((lane) => y >= lane.top && y < lane.top + lane.height);
    let event = this.run.lastBefore(this.view.scale.time(this.placeAt(x)));
    while (event > 0 && node >= 0 && this.run.node[event] !== node) event--;
    return Math.max(event, 0);
  }
}

/** The distance from a point to a line. */
function distanceTo({ x1, y1, x2, y2 }, x, y) {
  const length = (x2 - x1) ** 2 + (y2 - y1) ** 2;
  const along = length === 0 ? 0 : Math.min(Math.max(((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / length, 0), 1);
  return Math.hypot(x - x1 - along * (x2 - x1), y - y1 - along * (y2 - y1));
}
