// The panels around the cluster: the selected server, the messages, the scenario's actions, and the timeline.
"use strict";

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @type {(server: Server, peer: number) => string} */
const linkAction = ({ name, isCutFrom }, peer) => `${isCutFrom[peer] ? "heal" : "cut"} ${name} S${peer}`;

/** The events that a server's panel lists, and how many of them. */
const RECENT = { kinds: [KIND.SAVED, KIND.TOOK, KIND.APPLIED, KIND.STARTED, KIND.CRASHED, KIND.FAULT, KIND.NOTE], count: 12 };

class Inspector {
  selected = { server: 0, message: "" };
  tabs = html("div", { class: "tabs" });
  command = html("input", { "aria-label": "Command", maxlength: 30, autocomplete: "off" });
  form = html("form", { class: "row" }, this.command, html("button", { class: "primary", "aria-keyshortcuts": "s" }, "Submit"));
  faults = html("div", { class: "stack" });
  recent = html("ul", { class: "recent", tabindex: 0, "aria-label": "Recent events" });

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.form.addEventListener("submit", (event) => {
      event.preventDefault();
      const [{ server }, { value }] = [this.selected, this.command];
      page.act((outcome) => `submit S${server} ${JSON.stringify(value || unusedCommand(outcome))}`);
      this.form.reset();
    });
    byId("server").append(this.tabs, this.form, this.faults, this.recent);
  }

  /** @param {number} id */
  selectServer(id) {
    this.selected.server = id;
    this.page.draw();
  }

  /** @param {string} name */
  selectMessage(name) {
    this.selected.message = name;
    this.page.player?.pause();
    byId("messages").querySelector("[aria-current]")?.scrollIntoView({ block: "nearest" });
  }

  /**
   * @param {Player} player
   * @param {Server[]} servers
   */
  draw(player, servers) {
    const { outcome } = player.replay;
    const id = (this.selected.server = Math.min(this.selected.server, servers.length - 1));
    render(this.tabs, [servers.length, id], () => servers.map((one) =>
      button(one.name, () => this.selectServer(one.id), { "aria-pressed": String(one.id === id), "aria-keyshortcuts": one.id })));
    // No action can follow a failure, so its report takes the place of the controls.
    byId("server").hidden = byId("network").hidden = this.page.failure !== null;
    this.form.hidden = !outcome.supports.submit;
    this.command.placeholder = servers[id].status === "leader" ? `Command for S${id} (optional)` : "Only a leader accepts commands";
    this.drawFaults(servers[id], servers, outcome);
    this.drawRecent(player, id);
    this.drawMessages(player);
    this.drawActions(player);
  }

  /**
   * @param {string} label
   * @param {string} action
   * @param {Attributes} [attributes]
   */
  actionButton(label, action, attributes) {
    return button(label, () => this.page.act(() => action), attributes);
  }

  /**
   * @param {Server} server
   * @param {Server[]} servers
   * @param {Outcome} outcome
   */
  drawFaults(server, servers, { supports }) {
    const { name, status, isCutFrom } = server;
    const peers = servers.filter((peer) => peer !== server);
    const isDown = status === "crashed";
    const hasCuts = servers.some((one) => one.isCutFrom.includes(true));
    /** @type {(label: string, verb: string, key: string, disabled?: boolean) => HTMLElement} */
    const fault = (label, verb, key, disabled = false) =>
      this.actionButton(label, `${verb} ${name}`, { "aria-label": `${label} ${name}`, "aria-keyshortcuts": key, disabled });
    render(this.faults, [name, status, isCutFrom, hasCuts, supports], () => [
      html("div", { class: "row" },
        isDown && supports.restart ? fault("Restart", "restart", "c") : fault("Crash", "crash", "c", isDown),
        status === "paused" ? fault("Resume", "resume", "p") : fault("Pause", "pause", "p", isDown),
        peers.every(({ id }) => isCutFrom[id]) ? fault("Reconnect", "heal", "i") : fault("Isolate", "isolate", "i"),
        supports.restart ? this.actionButton("Crash on save", `after ${name} saves crash ${name}`, { disabled: isDown }) : ""),
      html("div", { class: "row" },
        html("span", { class: "hint" }, "Link to"),
        ...peers.map((peer) => this.actionButton(peer.name, linkAction(server, peer.id), {
          "data-cut": isCutFrom[peer.id], "aria-label": `${isCutFrom[peer.id] ? "Heal" : "Cut"} the link to ${peer.name}`,
        })),
        this.actionButton("Heal all", "heal", { "aria-keyshortcuts": "h", disabled: !hasCuts })),
      supports.restart ? "" : html("p", { class: "hint" }, `${supports.submit ? "" : "Commands need 2B. "}Restarts need 2C.`),
      supports.standard_messages ? "" : html("p", { class: "hint" }, "With custom messages, votes and logs are unknown until saved."),
    ]);
  }

  /**
   * @param {Player} player
   * @param {number} id
   */
  drawRecent({ replay: { run }, time }, id) {
    /** @type {string[][]} */
    const lines = [];
    for (let event = run.lastBefore(time); event >= 0 && lines.length < RECENT.count; event--) {
      if (run.node[event] === id + 1 && RECENT.kinds.includes(run.kind[event])) lines.push([seconds(run.at[event]), run.textOf(event)]);
    }
    render(this.recent, lines, () => lines.map(([at, text]) => html("li", {}, html("small", {}, at), text)));
  }

  /** @param {Player} player */
  drawMessages({ replay, time }) {
    const rows = replay.messagesAt(time).map((message) => ({ ...message, status: replay.statusOf(message, time) }));
    // A paused server's backlog can be long, so it comes last.
    rows.sort((one, other) => Number(one.status === "waiting") - Number(other.status === "waiting"));
    render(byId("messages"), [rows, this.selected.message, replay.outcome.hash], () => {
      if (rows.length === 0) return [html("li", { class: "hint" }, "None in flight.")];
      return rows.map(({ name, event, from, to, kind, isReply, status }) => {
        const summary = button(html("i", { class: isReply ? "dot reply" : "dot", "--colour": messageColour(kind) }),
          () => this.selectMessage(name), { class: "item" });
        summary.append(html("b", {}, `S${from} → S${to} `), replay.run.labelOf(event), html("small", {}, status === "moving" ? "" : status));
        if (name !== this.selected.message) return html("li", {}, summary);
        const verbs = { moving: ["Drop", "Hold", "Duplicate", "Deliver"], held: ["Drop", "Deliver"] }[status] ?? [];
        return html("li", { "aria-current": "true" }, summary,
          html("code", {}, replay.run.textOf(event)),
          html("div", { class: "row" }, ...verbs.map((verb) => this.actionButton(verb, `${verb.toLowerCase()} ${name}`))));
      });
    });
  }

  /** @param {Player} player */
  drawActions(player) {
    const { outcome, end } = player.replay;
    /** @type {(action: Action) => number} An action with a trigger fires later than it is due, or waits until the end. */
    const timeOf = ({ at_us, due_us, skipped }) => at_us ?? (skipped === "the run ended first" ? Math.max(due_us, end) : due_us);
    const actions = [...outcome.actions].sort((one, other) => timeOf(one) - timeOf(other));
    const past = actions.filter((action) => timeOf(action) <= player.time);
    const list = byId("actions");
    render(list, [outcome.hash, actions, past.length], () => {
      if (actions.length === 0) return [html("li", { class: "hint" }, "Your actions appear here. Try crashing the leader.")];
      // Once the new items are in place, scroll to the latest action.
      queueMicrotask(() => list.scrollTo(0, (list.scrollHeight * past.length) / actions.length - list.clientHeight / 2));
      return actions.map((action) => {
        const [time, text] = [timeOf(action), action.text.replace(/^at\s+\S+\s+/, "")];
        const summary = button(html("small", {}, seconds(time)), () => player.pause(time + REACTION_TIME), { class: "item" });
        summary.append(html("span", {}, html("code", {}, text), action.skipped ? html("em", { class: "bad" }, `Skipped: ${action.skipped}`) : ""));
        return html("li", { "data-future": !past.includes(action) }, summary, iconButton("remove", `Remove ${text}`, () => this.page.remove(action)));
      });
    });
  }
}

const LANE_HEIGHT = 13;

/** A slider over one lane per server, which shows its terms and roles throughout the run. */
class Timeline {
  picture = svg("svg", { "aria-hidden": "true" });
  slider = html("input", { type: "range", "aria-label": "Time" });
  element = html("div", { class: "timeline" }, this.picture, this.slider);

  /** @param {(time: number) => void} seek */
  constructor(seek) {
    set(this.slider, { input: () => seek(this.slider.valueAsNumber) });
  }

  /** @param {Player} player */
  draw({ replay, time }) {
    const { duration, outcome: { hash, header } } = replay;
    render(this.picture, [hash, header], () => timelineShapes(replay));
    set(this.picture, { height: header.servers * LANE_HEIGHT + 16 });
    set(this.element, { "--now": `${(100 * time) / duration}%` });
    set(this.slider, { max: duration, "aria-valuetext": seconds(time) }).valueAsNumber = time;
  }
}

/** @param {Replay} replay */
function timelineShapes({ run, fired, end, duration, outcome: { header, failure } }) {
  /** @param {number} time */
  const x = (time) => `${(100 * time) / duration}%`;
  const bottom = header.servers * LANE_HEIGHT;
  const shapes = [];
  for (let id = 0; id < header.servers; id++) {
    const middle = (id + 0.5) * LANE_HEIGHT;
    shapes.push(svg("text", { x: -20, y: middle }, `S${id}`));
    const stretches = run.stretches[id + 1];
    const initial = { from: 0, to: stretches[0]?.from ?? end, isUp: true, term: 0, role: 0 };
    for (const { from, to, isUp, term, role } of [initial, ...stretches]) {
      const status = isUp ? ROLES[role] : "crashed";
      shapes.push(svg("line", { class: status, x1: x(from), x2: x(to), y1: middle, y2: middle, "--term": termColour(term) }));
    }
  }
  const tick = [1, 2, 5, 10, 30].find((length) => duration / 1e6 / length < 9) ?? 60;
  for (let second = 0; second * 1e6 <= duration; second += tick) {
    shapes.push(svg("text", { x: x(second * 1e6), y: bottom + 10 }, `${second} s`));
  }
  shapes.push(...fired.map(({ at }) => svg("circle", { cx: x(at), cy: -5, r: 3 })));
  if (failure) shapes.push(svg("line", { class: "failure", x1: x(end), x2: x(end), y1: -8, y2: bottom }));
  return shapes;
}
