// Draws a cluster at one moment: the servers in a ring with the messages between them, and a table of their logs.
"use strict";

/**
 * @typedef {{x: number, y: number}} Point
 * @typedef {{server(id: number): void, link(one: number, other: number): void, message(name: string): void}} Clicks
 */

const SERVER_RADIUS = 36;

/** The table has at least this many columns, so that it rarely changes its width. */
const COLUMNS_MIN = 5;

/** @param {number} term */
const termColour = (term) => (term > 0 ? LOOK.terms[(term - 1) % LOOK.terms.length] : "var(--edge)");

/** @param {string} kind */
function messageColour(kind) {
  const { vote, append, heartbeat, snapshot, other } = LOOK.messages;
  const { light, dark } = { votes: vote, appends: append, heartbeats: heartbeat, snapshots: snapshot }[kind] ?? other;
  return `light-dark(${light}, ${dark})`;
}

/** @param {Point} point */
const translate = ({ x, y }) => `translate(${x} ${y})`;

/** @type {(label: string, attributes: Attributes) => HTMLElement} */
const legendItem = (label, attributes) => html("span", {}, html("i", attributes), label);

class Ring {
  /** @type {Map<Message, SVGElement>} */
  shapes = new Map();
  /** @type {Point[]} */
  centres = [];
  links = svg("g");
  servers = svg("g");
  messages = svg("g");
  picture = svg("svg", { role: "img" }, this.links, this.servers, this.messages);

  /** @param {Clicks} [clicks] */
  constructor(clicks) {
    this.clicks = clicks;
    const kinds = /** @type {const} */ (["votes", "appends", "heartbeats"]);
    const legend = kinds.map((kind) => legendItem(WORDS[kind], { class: "dot", "--colour": messageColour(kind) }));
    legend.push(legendItem(WORDS.reply, { class: "dot reply", "--colour": "var(--quiet)" }));
    this.element = html("div", { class: "ring" }, this.picture, html("div", { class: "legend" }, ...legend));
  }

  /**
   * @param {Player} player
   * @param {Server[]} servers
   * @param {{server: number, message: string}} [selected]
   */
  draw({ replay, time }, servers, selected) {
    const radius = servers.length > 3 ? 160 : 140;
    this.centres = servers.map(({ id }) => {
      const angle = (2 * Math.PI * id) / servers.length;
      return { x: radius * Math.sin(angle), y: -radius * Math.cos(angle) };
    });
    const height = radius + Math.max(...this.centres.map(({ y }) => y));
    set(this.picture, {
      viewBox: `${-radius - 50} ${-radius - 62} ${2 * radius + 100} ${height + 122}`,
      "aria-label": `${WORDS.cluster}: ${servers.map(({ name, status }) => `${name} ${WORDS[status]}`).join(", ")}`,
    });
    render(this.links, servers.map(({ isCutFrom }) => isCutFrom), () =>
      servers.flatMap((one) => servers.slice(one.id + 1).map((other) => this.link(one, other))));
    render(this.servers, [servers, selected?.server], () => servers.map((one) => this.server(one, one.id === selected?.server)));

    const messages = new Set(replay.messagesAt(time));
    for (const [message, shape] of this.shapes) {
      if (messages.has(message)) continue;
      shape.remove();
      this.shapes.delete(message);
    }
    for (const message of messages) {
      const shape = this.shapes.get(message) ?? this.messages.appendChild(this.message(message, replay.run));
      this.shapes.set(message, shape);
      const status = replay.statusOf(message, time);
      const progress = Math.min((Math.min(time, message.held, message.lost) - message.sent) / replay.latency, 1);
      set(shape, {
        "data-status": status,
        "data-selected": message.name === selected?.message,
        transform: translate(this.along(message, reducedMotion.matches && status === "moving" ? 0.4 : progress)),
      });
    }
  }

  /** @param {Message} message */
  heading({ from, to }) {
    const [x, y] = [this.centres[to].x - this.centres[from].x, this.centres[to].y - this.centres[from].y];
    return { angle: Math.atan2(y, x), length: Math.hypot(x, y) };
  }

  /**
   * Messages keep to the right of their link, so that opposite ones do not overlap.
   * @param {Message} message
   * @param {number} progress from 0 to 1
   */
  along(message, progress) {
    const { angle, length } = this.heading(message);
    const { x, y } = this.centres[message.from];
    const margin = SERVER_RADIUS + 23;
    const [ahead, aside] = [margin + progress * (length - 2 * margin), 8];
    const [cos, sin] = [Math.cos(angle), Math.sin(angle)];
    return { x: x + ahead * cos - aside * sin, y: y + ahead * sin + aside * cos };
  }

  /**
   * @param {Server} one
   * @param {Server} other
   */
  link(one, other) {
    const [from, to] = [this.centres[one.id], this.centres[other.id]];
    const d = `M${from.x} ${from.y}L${to.x} ${to.y}`;
    return svg("g", { class: "link", "data-cut": one.isCutFrom[other.id], click: () => this.clicks?.link(one.id, other.id) },
      svg("path", { class: "target", d }),
      svg("path", { class: "wire", d }));
  }

  /**
   * @param {Server} server
   * @param {boolean} isSelected
   */
  server({ id, name, status, term }, isSelected) {
    const attributes = {
      class: `server ${status}`, "data-selected": isSelected, "--term": termColour(term),
      transform: translate(this.centres[id]), pointerdown: () => this.clicks?.server(id),
    };
    return svg("g", attributes,
      svg("circle", { class: "halo", r: SERVER_RADIUS + 8 }),
      svg("circle", { class: "disc", r: SERVER_RADIUS }),
      status === "leader" ? svg("path", { class: "crown", d: "M-12-35l-3-17 9 7 6-11 6 11 9-7-3 17z" }) : "",
      svg("text", { class: "name", y: -9 }, name),
      svg("text", { y: 11 }, `${WORDS.term} ${term}`),
      svg("rect", { x: -38, y: 26, width: 76, height: 20, rx: 10 }),
      svg("text", { class: "role", y: 36 }, WORDS[status]));
  }

  /**
   * A request shows how many entries it carries, and a reply whether it is positive.
   * @param {Message} message
   * @param {Run} run
   */
  message(message, run) {
    const { name, event, kind, isReply } = message;
    const radius = kind === "heartbeats" ? 6 : 10;
    const isPositive = kind === "votes" ? run.textOf(event).includes("granted") : !run.rejections?.has(event);
    const entries = run.first[event] > 0 ? String(run.last[event] - run.first[event] + 1) : "?";
    const symbol = isReply ? (isPositive ? "✓" : "✗") : entries;
    const attributes = { class: isReply ? "message reply" : "message", "--colour": messageColour(kind) };
    return svg("g", { ...attributes, pointerdown: () => this.clicks?.message(name) },
      svg("title", {}, run.inWords(event)),
      svg("circle", { class: "halo", r: 18 }),
      svg("path", { class: "tip", d: `M${radius + 2}-4l6 4-6 4z`, transform: `rotate(${(this.heading(message).angle * 180) / Math.PI})` }),
      svg("circle", { class: "disc", r: radius }),
      svg("text", {}, kind === "votes" || kind === "appends" ? symbol : ""),
      svg("path", { class: "cross", d: "M-5-5L5 5M5-5L-5 5" }));
  }
}

class Logs {
  table = html("table");
  element = html("div", { class: "logs" },
    html("div", { class: "scroller", tabindex: 0, role: "group", "aria-label": WORDS.logs }, this.table),
    html("div", { class: "legend" },
      legendItem(WORDS.stored, { class: "entry stored", "--term": termColour(1) }),
      legendItem(WORDS.applied, { class: "entry applied", "--term": termColour(1) }),
      WORDS.entryKey));

  /**
   * @param {Replay} replay
   * @param {Server[]} servers
   */
  draw({ commands, outcome }, servers) {
    render(this.table, [servers, outcome.hash], () => {
      const length = Math.max(COLUMNS_MIN, ...servers.map(({ covered, log }) => covered + log.length));
      // Keep the newest entries in view.
      if (length + 1 !== this.table.rows[0]?.cells.length) queueMicrotask(() => this.table.parentElement?.scrollTo(this.table.offsetWidth, 0));
      const indexes = Array.from({ length }, (_, place) => place + 1);
      const rows = servers.map((server) => html("tr", { class: server.status },
        html("th", { scope: "row" },
          html("b", {}, server.name), ` ${WORDS[server.status]} `,
          html("small", {}, server.vote < 0 ? WORDS.noVote : `${WORDS.vote} S${server.vote}`)),
        ...indexes.map((index) => html("td", {}, logEntry(server, index, commands)))));
      return [html("tr", {}, ...[WORDS.index, ...indexes].map((label) => html("th", { scope: "col" }, String(label)))), ...rows];
    });
  }
}

/**
 * @param {Server} server
 * @param {number} index
 * @param {Map<string, string>} commands
 */
function logEntry({ log, covered, applied }, index, commands) {
  if (index > covered + log.length) return html("div", { class: "entry" });
  const term = log[index - covered - 1] ?? 0;
  const [mark, about] = index <= covered ? ["s", WORDS.snapshot] : [String(term || "?"), `${WORDS.term} ${term || WORDS.unknown}`];
  const command = commands.get(`${index}@${term}`) ?? "";
  const status = index <= applied ? "applied" : "stored";
  const title = [command, about, WORDS[status]].filter(Boolean).join(", ");
  return html("div", { class: `entry ${status}`, "--term": termColour(term), role: "img", title },
    html("b", {}, mark),
    html("span", {}, command));
}
