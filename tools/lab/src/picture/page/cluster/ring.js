// Draws a cluster at one moment: the servers in a ring, the clients below it, and the messages between them.
import { html, reducedMotion, render, set, svg } from "../dom.js";
import { statusOf } from "../model/network.js";
import { say, words } from "../words.js";
import LOOK from "../theme.json" with { type: "json" };
/** @import { Attributes } from "../dom.js" */
/** @import { Client } from "../model/clients.js" */
/** @import { Server } from "../model/cluster.js" */
/** @import { Message } from "../model/network.js" */
/** @import { Run } from "../model/run.js" */
/** @import { State } from "../model/state.js" */

/**
 * @typedef {{x: number, y: number, isClient?: boolean}} Point
 * @typedef {{node(node: number): void, link(one: number, other: number): void, message(sent: number): void}} Clicks
 */

const SERVER_RADIUS = 36;

/** The election timer is an arc around its server. */
const TIMER_RADIUS = 43;

/** The size of a client's box, at most, and its distance from the lowest server. */
const CLIENT = { width: 210, height: 58, distance: 116 };

/** More messages than this would hide one another. */
const SHAPES_MAX = 120;

/** @param {number} term */
export const termColour = (term) => (term > 0 ? LOOK.terms[(term - 1) % LOOK.terms.length] : "var(--edge)");

/** @param {string} kind */
export function messageColour(kind) {
  const { vote, append, heartbeat, snapshot, other } = LOOK.messages;
  const { light, dark } = { votes: vote, appends: append, heartbeats: heartbeat, snapshots: snapshot }[kind] ?? other;
  return `light-dark(${light}, ${dark})`;
}

/** @param {Point} point */
const translate = ({ x, y }) => `translate(${x} ${y})`;

/** @type {(label: string, attributes: Attributes) => HTMLElement} */
export const legendItem = (label, attributes) => html("span", {}, html("i", attributes), label);

/** @param {Server} server A follower that does not vote is named for that. */
export const roleOf = ({ status, membership }) => words[status === "follower" && membership !== "voter" ? membership : status];

/** @param {NonNullable<Client["latest"]>} call */
export const callInWords = ({ text, isPending, isCutShort }) => text + (isPending ? " …" : isCutShort ? ` (${words.cutShort})` : "");

/**
 * At most two lines.
 * @param {NonNullable<Client["lock"]>} lock
 * @param {boolean} hasTwoLocks
 */
function lockInWords({ isResource, phase, token, number, isHeld, reply }, hasTwoLocks) {
  if (isResource) return reply ? [say(words.lock[reply.isAccepted ? "accepted" : "rejected"], reply), say(words.lock.token, reply)] : [];
  if (!phase) return [];
  const which = hasTwoLocks && number > 1 ? say(words.lock.number, { number }) : "";
  if (phase !== "holding") return [which + words.lock[phase]];
  return [which + say(words.lock.token, { token }), isHeld === undefined ? words.lock.acquired : isHeld ? words.lock.held : words.lock.notHeld];
}

export class Ring {
  /** @type {Map<Message, SVGElement>} */
  shapes = new Map();
  /** @type {Point[]} By node. */
  centres = [];
  links = svg("g");
  servers = svg("g");
  clients = svg("g");
  timers = svg("g");
  messages = svg("g");
  legend = html("div", { class: "legend" });
  picture = svg("svg", { role: "img" }, this.links, this.clients, this.timers, this.servers, this.messages);
  element = html("div", { class: "ring" }, this.picture, this.legend);

  /** @param {Clicks} [clicks] */
  constructor(clicks) {
    this.clicks = clicks;
  }

  /**
   * @param {Run} run
   * @param {State} state
   * @param {{node: number, sent: number}} [selected]
   * @param {boolean} [isSmall] If the picture has little room, shorter links keep its labels legible.
   */
  draw(run, state, selected, isSmall = false) {
    const { servers, clients } = state;
    const radius = (servers.length > 3 ? 160 : 140) - (!isSmall ? 0 : servers.length <= 5 ? 40 : 25);
    this.centres = [];
    for (const { id, node } of servers) {
      const angle = (2 * Math.PI * id) / servers.length;
      this.centres[node] = { x: radius * Math.sin(angle), y: -radius * Math.cos(angle) };
    }
    const lowest = Math.max(...servers.map(({ node }) => this.centres[node].y));
    const width = Math.min((2 * radius + 108) / clients.length, CLIENT.width);
    clients.forEach(({ node }, place) => (this.centres[node] = { x: (place - (clients.length - 1) / 2) * width, y: lowest + CLIENT.distance, isClient: true }));
    const bottom = lowest + (clients.length > 0 ? CLIENT.distance + CLIENT.height / 2 : 64);
    render(this.clients, [clients, radius, selected?.node], () => clients.map((one) => this.client(one, width - 8, one.node === selected?.node, run.locks.resources.length > 1)));
    set(this.picture, {
      viewBox: `${-radius - 54} ${-radius - 58} ${2 * radius + 108} ${radius + bottom + 58}`,
      "aria-label": `${words.cluster}: ${servers.map((one) => `${one.name} ${roleOf(one)}`).join(", ")}`,
    });
    render(this.links, [...servers, ...clients].map(({ node, isCutFrom }) => [node, isCutFrom, radius]), () => [
      ...servers.flatMap((one) => servers.slice(one.id + 1).map((other) => this.link(one, other))),
      // Drawing the clients' intact links too would clutter the ring.
      ...clients.flatMap((one) => servers.filter(({ id }) => one.isCutFrom[id]).map((other) => this.link(one, other))),
    ]);
    render(this.servers, [servers.map(({ node, status, term, votes, voters, membership }) => [node, status, term, votes, voters, membership]), radius, selected?.node], () =>
      servers.map((one) => this.server(one, one.node === selected?.node)));
    render(this.timers, servers.map(({ timer, areTimersHeld }) => [timer, areTimersHeld, radius]), () => servers.map((one) => this.timer(one)));
    this.drawMessages(run, state, selected?.sent);
    const hasTimers = run.variables.has("Timer");
    const holdsTimers = run.scenario?.clocks.some(({ held }) => held);
    render(this.legend, [hasTimers, holdsTimers, run.names], () => [
      .../** @type {const} */ (["votes", "appends", "heartbeats"]).map((kind) => legendItem(words[kind], { class: "dot", "--colour": messageColour(kind) })),
      clients.length > 0 ? legendItem(words.clients, { class: "dot", "--colour": messageColour("clients") }) : "",
      legendItem(words.reply, { class: "dot reply", "--colour": "var(--quiet)" }),
      hasTimers ? legendItem(words.timer, { class: "dot arc" }) : "",
      holdsTimers ? legendItem(words.timersHeld, { class: "dot arc held" }) : "",
      run.file.voters ? words.votersKey : "",
      run.clients.omitted > 0 ? say(words.omittedClients, { count: run.clients.omitted }) : "",
    ]);
  }

  /**
   * @param {Run} run
   * @param {State} state
   * @param {number} [selected]
   */
  drawMessages(run, state, selected) {
    const { time } = state.moment;
    const messages = new Set(state.messages.filter(({ from, to }) => this.centres[from] && this.centres[to]).slice(-SHAPES_MAX));
    for (const [message, shape] of this.shapes) {
      if (messages.has(message)) continue;
      shape.remove();
      this.shapes.delete(message);
    }
    for (const message of messages) {
      const shape = this.shapes.get(message) ?? this.messages.appendChild(this.message(message, run));
      this.shapes.set(message, shape);
      const status = statusOf(message, time);
      const progress = Math.min((Math.min(time, message.held, message.lost) - message.sent) / message.delay, 1);
      set(shape, {
        "data-status": status,
        "data-selected": message.event === selected,
        transform: translate(this.along(message, reducedMotion.matches && status === "moving" ? 0.4 : progress)),
      });
    }
  }

  /**
   * The arc runs from one end of the role's label to the other, and shrinks towards the deadline.
   * @param {Server} server
   */
  timer({ node, timer, areTimersHeld }) {
    const [x, y] = [TIMER_RADIUS * Math.cos(0.5), TIMER_RADIUS * Math.sin(0.5)];
    const d = `M${-x} ${y}A${TIMER_RADIUS} ${TIMER_RADIUS} 0 1 1 ${x} ${y}`;
    const arc = { d, pathLength: 1, transform: translate(this.centres[node]) };
    if (areTimersHeld) return svg("path", { ...arc, class: "timer held" });
    return timer ? svg("path", { ...arc, class: "timer", "stroke-dasharray": `${timer} 2` }) : "";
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
    const { x } = this.centres[message.from];
    // Between a client and the resource, a message passes above the other clients.
    const y = this.centres[message.from].y - (this.centres[message.from].isClient && this.centres[message.to].isClient ? CLIENT.height * 0.8 : 0);
    const margin = Math.min(SERVER_RADIUS + 23, length / 3);
    const [ahead, aside] = [margin + progress * (length - 2 * margin), 8];
    const [cos, sin] = [Math.cos(angle), Math.sin(angle)];
    return { x: x + ahead * cos - aside * sin, y: y + ahead * sin + aside * cos };
  }

  /**
   * @param {Server | Client} one
   * @param {Server} other
   */
  link(one, other) {
    const [from, to] = [this.centres[one.node], this.centres[other.node]];
    const d = `M${from.x} ${from.y}L${to.x} ${to.y}`;
    return svg("g", { class: "link", "data-cut": one.isCutFrom[other.id], click: () => this.clicks?.link(one.node, other.node) },
      svg("path", { class: "target", d }),
      svg("path", { class: "wire", d }));
  }

  /**
   * @param {Server} server
   * @param {boolean} isSelected
   */
  server(server, isSelected) {
    const { node, name, status, term, votes, voters, membership, isScripted } = server;
    const ballots = isScripted ? [] : votes.filter((_, peer) => voters?.includes(peer) ?? true);
    const attributes = {
      class: `server ${status}`, "data-membership": membership !== "voter" && membership, "data-selected": isSelected, "--term": termColour(term),
      transform: translate(this.centres[node]), pointerdown: () => this.clicks?.node(node),
    };
    return svg("g", attributes,
      svg("circle", { class: "halo", r: SERVER_RADIUS + 14 }),
      svg("circle", { class: "disc", r: SERVER_RADIUS }),
      status === "leader" ? svg("path", { class: "crown", d: "M-12-35l-3-17 9 7 6-11 6 11 9-7-3 17z" }) : "",
      svg("text", { class: "name", y: -9 }, name),
      svg("text", { class: term > 99 ? "long-term" : "", y: 11 }, `${words.term} ${term}`),
      svg("rect", { x: -38, y: 26, width: 76, height: 20, rx: 10 }),
      svg("text", { class: "role", y: 36 }, roleOf(server)),
      isScripted ? svg("text", { class: "scripted", y: 59 }, words.scripted) : "",
      voters && ballots.length === 0 ? svg("text", { class: "voters", y: 56 }, `{${voters.join(" ")}}`) : "",
      ...ballots.map((isGranted, voter) =>
        svg("circle", { class: "ballot", "data-granted": isGranted, r: 4.5, cx: 12 * voter - 6 * (ballots.length - 1), cy: 56 }, svg("title", {}, words.votesReceived))));
  }

  /**
   * A client shows its latest operation, or its part in a lock.
   * @param {Client} client
   * @param {number} width
   * @param {boolean} isSelected
   * @param {boolean} hasTwoLocks
   */
  client({ node, name, status, latest, lock }, width, isSelected, hasTwoLocks) {
    const { x, y } = this.centres[node];
    const lines = lock ? lockInWords(lock, hasTwoLocks) : [latest ? callInWords(latest) : ""];
    const box = html("div", {
      class: "client", title: lines.join(", ") || name, pointerdown: () => this.clicks?.node(node), "data-status": status,
      "data-selected": isSelected, "data-pending": latest?.isPending ?? lock?.phase === "waiting", "data-proof": latest?.isProof ?? false,
      "data-lock": lock !== undefined, "data-holds": lock?.phase === "holding" && lock.isHeld !== false, "data-rejected": lock?.reply?.isAccepted === false,
    }, html("b", {}, name, status === "running" ? "" : html("em", {}, ` ${words[status]}`)), ...lines.map((line) => html("span", {}, line)));
    return svg("foreignObject", { x: x - width / 2, y: y - CLIENT.height / 2, width, height: CLIENT.height }, box);
  }

  /**
   * A request shows how many entries it carries, and a reply whether it is positive.
   * @param {Message} message
   * @param {Run} run
   */
  message(message, run) {
    const { event, kind, isReply } = message;
    const radius = kind === "heartbeats" ? 6 : 10;
    const isPositive = kind === "votes" ? run.votes.has(event) : !run.rejections.has(event);
    const entries = run.first[event] > 0 ? String(run.last[event] - run.first[event] + 1) : "?";
    const symbol = isReply ? (isPositive ? "✓" : "✗") : entries;
    const attributes = { class: isReply ? "message reply" : "message", "--colour": messageColour(kind) };
    return svg("g", { ...attributes, pointerdown: () => this.clicks?.message(event) },
      svg("title", {}, run.inWords(event)),
      svg("circle", { class: "halo", r: 18 }),
      svg("path", { class: "tip", d: `M${radius + 2}-4l6 4-6 4z`, transform: `rotate(${(this.heading(message).angle * 180) / Math.PI})` }),
      svg("circle", { class: "disc", r: radius }),
      svg("text", {}, kind === "votes" || kind === "appends" ? symbol : ""),
      svg("path", { class: "cross", d: "M-5-5L5 5M5-5L-5 5" }));
  }
}
