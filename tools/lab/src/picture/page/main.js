// The page: one run, one moment and one selection, shown as a cluster or as a space-time diagram.
"use strict";

/**
 * @typedef {object} Host What `cargo lab play` adds to the page. A page in a file has none of it.
 * @property {Map<string, string>} [sources] The text of source files, by path.
 * @property {boolean} [isRecording] True if the run may come from other source files.
 * @property {(page: Page, servers: Server[]) => void} [draw]
 * @property {(one: number, other: number) => void} [toggleLink]
 * @property {(sent: number, status: string) => HTMLElement[]} [messageActions]
 * @property {() => boolean} [extend] Lengthens the run and plays on; false if it cannot.
 */

class Page {
  /** @type {"cluster" | "diagram"} */
  mode = "cluster";
  /** Counts the runs that have been shown, so that panels know when to rebuild. */
  revision = 0;
  /** The node that the panels show. */
  node = 1;
  addressTimer = 0;
  hitList = new HitList(this);
  source = new Source(this);
  finder = new Finder(this);
  inspector = new Inspector(this);
  sidebar = new Sidebar(this);
  timeline = new Timeline(this);
  diagram = new Diagram(this);
  logs = new Logs((index) => this.follow(index, this.run.groupOf(this.node)));
  ring = new Ring({
    node: (node) => this.selectNode(node),
    message: (sent) => this.selectMessage(sent),
    link: (one, other) => this.host.toggleLink?.(one, other),
  });

  /**
   * @param {Run} run
   * @param {Host} host
   */
  constructor(run, host = {}) {
    this.run = run;
    this.execution = new Execution(run.file);
    this.steps = new Steps(run);
    this.hits = new Hits(run, this.execution, this.steps);
    this.host = host;
    this.view = new View(run);
    this.player = new Player(run, () => {
      if (this.player.isPlaying) this.view.reveal(this.player.time);
      this.draw();
    });
    byId("cluster").append(this.ring.element);
    byId("logs").append(this.logs.element);
    byId("main").classList.add("ready");
    this.sidebar.describeRun();
    if (run.verdict && !run.scenario) this.selectFailure(true);
    if (!run.verdict || run.scenario || run.isExperiment) this.view.focusOn(this.view.event ?? run.sending[run.ends[0]] ?? 0, byId("stage").clientWidth);
    if (run.servers === 0 || run.groups.length > 0) this.switchTo("diagram");
    readAddress(this);
    listenToKeys(this);
    addEventListener("hashchange", () => readAddress(this));
    // For the page's tests.
    Reflect.set(window, "page", this);
  }

  /** The send event of the selected message. */
  get sent() {
    return this.run.sending[this.view.event ?? -1];
  }

  /**
   * Replaces the run with a new version of it.
   * @param {Run} run
   */
  load(run, time = this.player.time) {
    const old = this.view;
    this.run = this.player.run = run;
    this.execution = new Execution(run.file);
    this.steps = new Steps(run);
    this.hits = new Hits(run, this.execution, this.steps);
    this.view = new View(run);
    this.view.adopt(old);
    this.view.relate();
    this.view.reveal(Math.min(time, run.end));
    this.revision++;
    this.diagram.cached = undefined;
    this.source.close();
    this.sidebar.describeRun();
    this.player.seek(time);
  }

  /** @param {Page["mode"]} mode */
  switchTo(mode) {
    this.mode = this.run.servers > 0 ? mode : "diagram";
    field("unit").value = this.mode === "cluster" ? "round" : "event";
    if (this.mode === "diagram" && this.sidebar.tab === "messages" && !this.run.scenario) this.sidebar.tab = "events";
    this.draw();
  }

  /** @param {number} time */
  seek(time) {
    this.view.event = this.view.second = null;
    this.view.relate();
    this.view.reveal(Math.min(time, this.run.end));
    this.source.close();
    this.player.pause(time);
  }

  togglePlayback() {
    const { player } = this;
    const isAtEnd = player.time >= this.run.end;
    if (player.isPlaying) return player.pause();
    if (isAtEnd && this.host.extend?.()) return;
    this.seek(isAtEnd ? 0 : player.time);
    player.play(Infinity, () => player.time === this.run.stop && this.goToFailure());
  }

  /**
   * Selects an event, and goes to it. If the source pane is open, it follows.
   * @param {number} event
   */
  choose(event, isSecond = false) {
    const { run, view } = this;
    if (event >= run.length) return;
    if ([run.node[event], run.other[event]].some((node) => view.leavesOut(node))) view.showStory(false);
    view.reveal(run.at[event]);
    if (isSecond && view.event !== null && event !== view.event) view.second = event;
    else [view.event, view.second] = [event, null];
    if (run.isServer(run.node[view.event])) view.node = run.node[view.event];
    if (this.sidebar.tab === "messages") this.sidebar.tab = "events";
    view.relate();
    // The comparison of two events needs the room.
    if (this.source.isOpen && view.second === null) this.source.open({ event });
    else this.source.close();
    this.player.pauseAt(run.momentOf(view.event));
  }

  /**
   * Selects a message where it is now.
   * @param {number} sent
   */
  selectMessage(sent) {
    [this.view.event, this.view.second] = [sent, null];
    this.view.relate();
    this.sidebar.tab = "messages";
    this.player.pauseAt(this.player.moment);
  }

  /** @param {number} node */
  selectNode(node) {
    this.view.node = node;
    this.draw();
  }

  /** Undoes the most specific part of the selection. */
  deselect() {
    const { view, source } = this;
    if (this.hitList.chosen) this.hitList.chosen = "";
    else if (source.isOpen) source.close();
    else if (view.index !== null) view.index = null;
    else if (view.second !== null) view.second = null;
    else view.event = null;
    this.update();
  }

  /** True if the report shows code that ran before the failure. */
  get hasEarlierCode() {
    const { steps, run } = this;
    return steps.focus !== null && steps.momentOf(steps.focus).time < run.stop;
  }

  /**
   * Selects the failure, and its moment.
   * @param {boolean} opensCode Selects the code that the report shows, and that code's moment instead.
   */
  selectFailure(opensCode) {
    const { run, view, steps, source } = this;
    view.showFailure();
    // If the violation is the arrival of a message, its sender is the suspect.
    const suspects = causesOf(run, this.sent ?? -1).map((event) => run.node[event]);
    const { nodes = [] } = run.file.diagnosis ?? {};
    view.node = nodes.find((node) => run.isServer(node) || run.clients.nodes.includes(node)) ?? suspects.findLast((node) => run.isServer(node)) ?? view.node;
    if (isAboutWaiting(run.file)) set(byId("threads"), { open: true });
    this.hitList.chosen = "";
    this.sidebar.tab = "story";
    if (opensCode) source.openFailure();
    else source.close();
    this.player.moment = source.position ? steps.momentOf(source.position) : run.momentAt(run.stop);
    if (source.position) this.selectNodeOf(source.position);
    if (source.position && this.hasEarlierCode) {
      view.event = steps.activations[source.position.activation].cause;
      if (!view.story) view.reveal(this.player.time);
    }
    view.relate();
  }

  /** Earlier code stays closed by default, because all panes show one moment. */
  goToFailure(opensCode = !this.hasEarlierCode) {
    if (!this.run.verdict) return;
    this.selectFailure(opensCode);
    this.player.pauseAt(this.player.moment);
  }

  goToReportedCode() {
    this.goToFailure(true);
  }

  /** @param {number} write */
  goToWrite(write) {
    const { moment, cause, node } = this.run.variables.describe(write);
    Object.assign(this.view, { event: cause, second: null, node });
    this.source.open({ write });
    this.view.relate();
    this.view.reveal(moment.time);
    this.player.pauseAt(moment);
    byId("source").scrollIntoView({ block: "nearest" });
  }

  /**
   * Shows a step, and the cluster just after it.
   * @param {Position} position
   */
  goToStep(position) {
    const { view, steps, source } = this;
    const { cause } = steps.activations[position.activation];
    const moment = steps.momentOf(position);
    if (position.activation !== source.position?.activation) Object.assign(view, { event: cause, second: null });
    this.selectNodeOf(position);
    source.moveTo(position);
    view.relate();
    view.reveal(moment.time);
    this.player.pauseAt(moment);
  }

  /**
   * Shows a time at which a line ran.
   * @param {Hit} hit
   * @param {string} location
   */
  goToHit({ position, event, write }, location) {
    if (position) return this.goToStep(position);
    if (write !== null) this.goToWrite(write);
    else if (event !== null) this.choose(event);
    this.source.visitOnPath(location);
    this.draw();
  }

  /**
   * Lets the inspector show the node on which a step ran.
   * @param {Position} position
   */
  selectNodeOf({ activation }) {
    const { node } = this.steps.activations[activation];
    if (this.run.isServer(node) || this.run.clients.nodes.includes(node)) this.view.node = node;
  }

  /** @param {number} depth */
  selectFrame(depth) {
    this.source.selectFrame(depth);
    this.draw();
  }

  /** @param {{event: number} | {location: string}} subject */
  showSource(subject) {
    const { source, steps, player } = this;
    source.open(subject);
    if (source.position) player.pauseAt(steps.momentOf(source.position));
    else this.draw();
    byId("source").scrollIntoView({ block: "nearest" });
  }

  /**
   * Shows the life of a log entry in the diagram.
   * @param {number | null} index
   */
  follow(index, group = this.run.groupOf(this.node)) {
    const { view } = this;
    Object.assign(view, { index, group });
    const life = index === null ? [] : lifeOfEntry(this.run, index, group);
    if (life.length === 0) return this.update();
    if (group) view.unfolded.add(group);
    const [first, last] = [life[0], life[life.length - 1]].map((event) => view.scale.places[event]);
    const margin = (last - first) * 0.1 + 1000;
    view.show(first - margin, last + margin);
    this.source.close();
    this.choose(life[0]);
    this.switchTo("diagram");
  }

  /**
   * Collapses or expands a group.
   * @param {Group} group
   */
  fold(group) {
    if (!this.view.unfolded.delete(group)) this.view.unfolded.add(group);
    this.selectNode(group.first);
  }

  /** @param {number} shard */
  followShard(shard) {
    this.view.shard = shard;
    this.draw();
  }

  /** Redraws after a change to the selected events. */
  update() {
    this.view.relate();
    this.draw();
  }

  draw() {
    const { run, view, player, mode, sent } = this;
    const servers = run.cluster.serversAt(player.moment, run.groupOf(view.node ?? 1));
    const node = (this.node = view.node ?? leaderOf(servers)?.node ?? Math.min(this.node, run.servers));
    set(byId("main"), { "data-view": mode });
    render(byId("views"), mode, () => /** @type {const} */ (["cluster", "diagram"]).map((one) =>
      button(words[one], () => this.switchTo(one), { "aria-pressed": String(one === mode) })));
    this.host.draw?.(this, servers);
    this.timeline.draw();
    if (mode === "cluster") this.ring.draw(player, servers, { node, sent }, this.source.isOpen);
    byId("finder").hidden = !this.host.sources;
    this.source.draw();
    byId("logs").hidden = !run.hasLogs;
    if (servers.length > 0) {
      const inferred = servers.filter((server) => !run.variables.isExact(server.node, WHAT.LOG)).map(({ name }) => name);
      set(byId("logsInferred"), { hidden: inferred.length === 0 }).textContent =
        inferred.length < servers.length ? say(words.inferredFor, { servers: inferred.join(" ") }) : words.inferred;
      this.logs.draw(player, servers, { node, index: view.index ?? (run.first[sent] > 0 ? run.last[sent] : 0) });
      this.inspector.draw(servers);
    }
    this.sidebar.draw();
    if (mode === "diagram") this.diagram.draw();
    // Browsers limit how often the URL may change.
    clearTimeout(this.addressTimer);
    this.addressTimer = window.setTimeout(() => writeAddress(this), 200);
  }
}

/** @param {string[][]} shortcuts */
const shortcutList = (shortcuts) => html("dl", {}, ...shortcuts.flatMap(([keys, effect]) =>
  [html("dt", {}, ...keys.split(" ").map((key) => html("kbd", {}, key))), html("dd", {}, effect)]));

document.documentElement.lang = IS_CHINESE ? "zh-CN" : "en";
for (const element of document.querySelectorAll("[data-words]")) element.textContent = Reflect.get(words, element.getAttribute("data-words") ?? "");
for (const element of document.querySelectorAll("[data-label]")) element.ariaLabel = Reflect.get(words, element.getAttribute("data-label") ?? "");
byId("shortcuts").append(shortcutList(words.help));

// The page of `cargo lab play` has no embedded trace.
if (byId("trace").textContent) unpack(byId("trace").textContent).then((file) => new Page(new Run(file)));
