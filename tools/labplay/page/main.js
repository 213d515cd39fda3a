// The page of `cargo lab play`. It owns the scenario's text, and has it executed anew after every edit and every build.
"use strict";

/** @typedef {{text: string, time: number}} Revision */

/** Milliseconds between checks for a new build. */
const POLL_INTERVAL = 300;

/** @param {string} id */
const field = (id) => /** @type {HTMLInputElement} */ (byId(id));

/**
 * @param {string} path
 * @param {string} [body]
 */
async function request(path, body) {
  const response = await fetch(path, { method: body === undefined ? "GET" : "POST", body });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

class Page {
  /** @type {Player | undefined} Absent until the first run. */
  player;
  /** @type {Revision[]} */
  undoStack = [];
  /** @type {Revision[]} */
  redoStack = [];
  build = { version: 0, building: true, errors: "" };
  isConnected = true;
  runError = "";
  queue = Promise.resolve();
  inspector = new Inspector(this);
  logs = new Logs();
  timeline = new Timeline((time) => this.player?.pause(time));
  ring = new Ring({
    server: (id) => this.inspector.selectServer(id),
    message: (name) => this.inspector.selectMessage(name),
    link: (one, other) => this.act((_, servers) => linkAction(servers[one], other)),
  });

  /** @param {{name: string | null, scenario: string, options: string}} session */
  constructor({ name, scenario, options }) {
    this.name = name ?? "cluster.scenario";
    this.text = scenario;
    this.code = options.trim() || "your code";
    byId("cluster").append(this.ring.element);
    byId("logs").append(this.logs.element);
    byId("playback").append(this.timeline.element);
    set(byId("undo"), { "aria-keyshortcuts": "z", click: () => this.restore(this.undoStack, this.redoStack) });
    set(byId("redo"), { "aria-keyshortcuts": "y", click: () => this.restore(this.redoStack, this.undoStack) });
    set(byId("apply"), { click: () => this.enqueue(() => this.edit(field("text").value)) });
    set(byId("open"), { click: () => byId("file").click() });
    set(byId("file"), { change: () => this.enqueue(() => this.open()) });
    set(byId("save"), { click: () => this.save() });
    set(byId("speed"), { change: () => this.player && (this.player.speed = Number(field("speed").value)) });
    document.addEventListener("keydown", (event) => this.press(event));
  }

  /** The run's failure, once the playback has reached it. */
  get failure() {
    const { player } = this;
    return player && player.time >= player.replay.end ? player.replay.outcome.failure : null;
  }

  /**
   * Runs tasks one at a time, since each edits the result of the last.
   * @param {() => Promise<unknown>} task
   */
  enqueue(task) {
    byId("main").ariaBusy = "true";
    const done = this.queue.then(task).then(() => "", (error) => error.message).then((runError) => {
      this.runError = runError;
      this.draw();
      if (this.queue === done) byId("main").ariaBusy = "false";
    });
    this.queue = done;
  }

  /**
   * Executes a scenario and shows it. If it is malformed, opens it in the editor instead, and returns false.
   * @param {string} text
   * @param {number} [time]
   */
  async execute(text, time) {
    const outcome = await request("run", text);
    const { error } = outcome;
    // A rebuild must not discard a draft.
    if (error || !byId("editor").matches(":popover-open")) field("text").value = text;
    byId("malformed").textContent = error ? `Line ${error.line}: ${error.message}` : "";
    if (error) {
      byId("editor").showPopover();
      return false;
    }
    this.text = field("posted").value = text;
    const replay = new Replay(outcome);
    if (!this.player) {
      this.player = new Player(replay, () => this.draw());
      if (!reducedMotion.matches) this.play(this.player);
    }
    this.player.replay = replay;
    this.player.seek(time ?? this.player.time);
    return true;
  }

  /**
   * Like `execute`, but can be undone.
   * @param {string} text
   * @param {number} [time]
   */
  async edit(text, time) {
    const before = this.player && { text: this.text, time: this.player.time };
    if (!(await this.execute(text, time))) return false;
    byId("editor").hidePopover();
    if (before) this.undoStack.push(before);
    this.redoStack.length = 0;
    return true;
  }

  /** @param {(outcome: Outcome, servers: Server[]) => string} describe Returns the action, such as `crash S0`. */
  act(describe) {
    this.enqueue(async () => {
      if (!this.player || this.failure) return;
      const { replay, time } = this.player;
      const action = describe(replay.outcome, replay.serversAt(time));
      await this.edit(withAction(this.text, replay.outcome, time, action), time + REACTION_TIME);
    });
  }

  /** @param {Action} action */
  remove(action) {
    const text = withoutActions(this.text, [action]);
    this.enqueue(() => this.edit(text));
  }

  /**
   * Undoes or redoes an edit.
   * @param {Revision[]} from
   * @param {Revision[]} to
   */
  restore(from, to) {
    this.enqueue(async () => {
      const revision = from.at(-1);
      if (!revision || !this.player) return;
      this.player.pause();
      const current = { text: this.text, time: this.player.time };
      await this.execute(revision.text, revision.time);
      from.pop();
      to.push(current);
    });
  }

  async open() {
    const file = field("file").files?.[0];
    // Otherwise, choosing the same file again would not count as a change.
    field("file").value = "";
    if (file && (await this.edit(await file.text(), 0))) this.name = file.name;
  }

  save() {
    const href = URL.createObjectURL(new Blob([this.text]));
    html("a", { href, download: this.name }).click();
    URL.revokeObjectURL(href);
  }

  /**
   * At the end of the run, this extends it, or starts over if it has failed.
   * @param {Player} player
   */
  play(player) {
    if (this.failure) player.seek(0);
    if (player.time < player.replay.end) player.play();
    else this.enqueue(() => this.execute(withRoomAfter(this.text, player.replay.outcome, player.time)).then(() => player.play()));
  }

  /**
   * @param {Player} player
   * @param {number} direction 1 or -1
   */
  step(player, direction) {
    const { replay: { steps }, time } = player;
    player.pause(direction > 0 ? steps.find((step) => step > time) : steps.findLast((step) => step < time));
  }

  /** @param {KeyboardEvent} event */
  press(event) {
    const { player } = this;
    const target = /** @type {Element} */ (event.target);
    const isTyping = target.matches("input:not([type=range]), textarea, select, .scroller");
    if (!player || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
    const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    const key = event.key === " " && !target.matches("button") ? "k" : event.key.toLowerCase();
    const shortcut = [...document.querySelectorAll("button")].find((one) => one.ariaKeyShortcuts === key && one.checkVisibility());
    if (direction && event.shiftKey) player.pause(player.time + (direction * player.replay.latency) / 2);
    else if (direction) this.step(player, direction);
    else if (shortcut) shortcut.click();
    else return;
    event.preventDefault();
  }

  async watchBuilds() {
    const { version } = this.build;
    try {
      this.build = await request("build");
      if (this.build.version !== version) this.enqueue(() => this.execute(this.text));
      setTimeout(() => this.watchBuilds(), POLL_INTERVAL);
    } catch {
      this.isConnected = false;
    }
    this.drawStatus();
  }

  drawStatus() {
    const { failure, runError, isConnected, build: { building, errors } } = this;
    const state = !isConnected ? "Disconnected" : building ? "Building" : errors ? "Build failed" : "Running";
    render(set(byId("build"), { "data-state": state }), state, () => [`${state}: ${this.code}`]);
    /** @type {string[][]} */
    const problems = [];
    if (!isConnected) problems.push(["cargo lab play has stopped", "Save the scenario, and continue with: cargo lab play FILE"]);
    else if (runError) problems.push(["The scenario did not run", runError]);
    if (errors) problems.push([`Your code does not compile${this.player ? ", so this is the previous build" : ""}`, errors]);
    if (failure) problems.push([`Stopped at ${seconds(failure.at_us)} (${failure.class}). Step back, undo, or edit your code.`, failure.report]);
    render(byId("problems"), problems, () => problems.map(([title, text]) =>
      html("section", { class: "card" }, html("h2", {}, title), html("pre", { tabindex: 0 }, text))));
  }

  draw() {
    const { player } = this;
    this.drawStatus();
    if (!player) return;
    const servers = player.replay.serversAt(player.time);
    const { header, hash, failure } = player.replay.outcome;
    byId("main").classList.add("ready");
    this.inspector.draw(player, servers);
    this.ring.draw(player, servers, this.inspector.selected);
    this.logs.draw(player.replay, servers);
    this.timeline.draw(player);
    byId("clock").textContent = seconds(player.time);
    const verdict = `${failure ? "Fails at" : "No violation in"} ${seconds(player.replay.end)}\nseed ${header.seed}, hash ${hash}`;
    render(byId("verdict"), verdict, () => [verdict]);
    set(byId("undo"), { disabled: this.undoStack.length === 0 });
    set(byId("redo"), { disabled: this.redoStack.length === 0 });
    const toggle = player.isPlaying ? "pause" : "play";
    render(byId("transport"), toggle, () => [
      iconButton("back", WORDS.back, () => this.step(player, -1)),
      set(iconButton(toggle, WORDS[toggle], () => (player.isPlaying ? player.pause() : this.play(player))), { "aria-keyshortcuts": "k" }),
      iconButton("forward", WORDS.forward, () => this.step(player, 1)),
    ]);
  }
}

request("session").then((session) => new Page(session).watchBuilds());
