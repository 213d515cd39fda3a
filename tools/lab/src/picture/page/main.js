// The page, and the controls that change its view.
"use strict";

const element = (id) => document.getElementById(id);

/** The widest initial view, in scale units. */
const FIRST_SPAN = 60_000;

class Page {
  constructor(run) {
    this.run = run;
    this.view = new View(run);
    this.lanes = new (run.groups.length > 0 ? GroupLanes : Lanes)(element("lanes"), run, this.view);
    this.minimap = new Minimap(element("minimap"), run, this.view);
    this.list = new EventList(element("events"), run, this.view, (event, isSecond) => this.choose(event, isSecond));
    this.hasSingleKeys = true;
    this.all = Array.from({ length: run.length }, (_, event) => event);
    this.writeHead();
    this.listen();
    this.readAddress();
    this.update();
  }

  writeHead() {
    const { run: about, verdict } = this.run.file;
    const title = say(about.counts_lines ? words.history : words.title, { test: about.test, seed: about.seed });
    document.title = `${title} – raftlab`;
    element("title").textContent = title;
    const failed = () => say(words.failed, { class: verdict.class, time: this.view.timeInWords(verdict.at_us), summary: verdict.summary });
    element("rule").textContent = verdict?.rule ? say(words.rule, { rule: verdict.rule }) : "";
    element("verdict").textContent = verdict ? failed() : words.passed;
    element("verdict").className = verdict ? "bad" : "good";
    element("command").textContent = `cargo lab replay ${about.test} --seed ${about.seed}${about.options}`;
    // Only tests can be replayed, not histories or the book's examples.
    element("replay").hidden = about.counts_lines || !about.test.includes("::");
    element("report").textContent = verdict ? verdict.report : "";
    element("reportBox").hidden = !verdict;
    // For a non-linearizable history, the report is more useful than any single event.
    element("reportBox").open = this.run.file.operations.some((operation) => operation.is_proof);
    element("storyBox").hidden = !verdict;
    element("failure").disabled = !verdict;
    element("serversBox").hidden = this.run.servers === 0;
    for (const control of document.querySelectorAll("[data-raft]")) control.hidden = this.run.servers === 0;
    element("legend").hidden = this.run.groups.length === 0;
    element("storyOnlyBox").hidden = !this.view.shardStory;
    element("storyOnlyWords").textContent = say(words.storyOnly, this.view.shardStory ?? {});
    for (const labelled of document.querySelectorAll("[data-words]")) labelled.textContent = words[labelled.dataset.words];
    for (const labelled of document.querySelectorAll("[data-label]")) labelled.setAttribute("aria-label", words[labelled.dataset.label]);
    element("keys").replaceChildren(...words.help.flatMap(([keys, does]) => [make("dt", {}, keys), make("dd", {}, does)]));
    element("classes").replaceChildren(...CLASSES.map((name) => {
      const box = make("input", { type: "checkbox", name, checked: true });
      box.addEventListener("change", () => {
        if (box.checked) this.view.classes.add(name);
        else this.view.classes.delete(name);
        this.update();
      });
      return make("label", {}, box, ` ${words[name]}`);
    }));
  }

  /** The initial view: the one in the URL, or else the failure and its causes, or else the start of the run. */
  readAddress() {
    const { run, view } = this;
    const asked = new URLSearchParams(location.hash.slice(1));
    const number = (name, most) => {
      const value = Number(asked.get(name) ?? NaN);
      return Number.isInteger(value) && value >= 0 && value < most ? value : null;
    };
    this.goToFailure();
    const time = Number(asked.get("t") ?? NaN);
    if (time >= 0) view.event = Math.max(run.lastBefore(time * 1000), 0);
    view.event = number("e", run.length) ?? view.event;
    view.second = number("second", run.length);
    view.index = number("index", Infinity);
    view.shard = number("shard", Infinity) ?? view.shard;
    view.group = run.groups.find((group) => group.letter === asked.get("group")) ?? view.group;
    if (asked.has("unfold")) view.unfolded = new Set(run.groups.filter((group) => asked.get("unfold").includes(group.letter)));
    if (asked.get("story") === "0" || view.leavesOut(run.node[view.event])) this.showStory(false);
    const [from, to] = [number("from", run.duration + 1), number("to", run.duration + 1)];
    if (from !== null && to !== null) view.showTimes(from, to);
    else if (!run.file.verdict || run.isExperiment) view.focusOn(view.event ?? run.sending[run.ends[0]] ?? 0, this.lanes.width);
    else if (view.event !== null && view.event !== view.story?.last) view.reveal(view.event);
    if (asked.has("find")) view.search = asked.get("find").toLowerCase();
    if (asked.has("show")) view.classes = new Set(asked.get("show").split(",").filter((name) => CLASSES.includes(name)));
    element("question").textContent = asked.get("ask") ?? "";
    element("question").hidden = !asked.has("ask");
    element("index").value = view.index ?? "";
    element("search").value = view.search;
    for (const box of element("classes").querySelectorAll("input")) box.checked = view.classes.has(box.name);
  }

  /** Stores the view in the URL, so that it can be shared. */
  writeAddress() {
    const { view } = this;
    const kept = { e: view.event, second: view.second, index: view.index, from: Math.round(view.scale.time(view.from)), to: Math.round(view.scale.time(view.to)), find: view.search || null };
    if (view.classes.size < CLASSES.length) kept.show = [...view.classes].join(",");
    if (view.group) Object.assign(kept, { shard: view.shard, group: view.group.letter, unfold: [...view.unfolded].map((group) => group.letter).join("") });
    if (view.shardStory && !view.story) kept.story = 0;
    // A shard timeline's margins have zero duration, so they cannot be restored from timestamps.
    if (view.scale.span?.every((place, end) => Math.abs(place - [view.from, view.to][end]) < 1)) kept.from = kept.to = null;
    if (!element("question").hidden) kept.ask = element("question").textContent;
    const address = new URLSearchParams(Object.entries(kept).filter(([, value]) => value !== null));
    this.address = `#${address}`;
    history.replaceState(null, "", this.address);
  }

  goToFailure() {
    const { run, view } = this;
    const { verdict, operations } = run.file;
    if (!verdict || run.length === 0) return;
    if (view.shardStory) return this.goToStory();
    view.unfolded = new Set(verdict.told.map(([event]) => groupAround(run, event)).filter(Boolean));
    const proof = operations.filter((operation) => operation.is_proof);
    const told = [...verdict.told.map(([event]) => event), ...verdict.chain, ...proof.flatMap((one) => [one.called, one.returned ?? one.called])];
    view.event = verdict.chain.at(-1) ?? proof.at(-1)?.returned ?? run.lastBefore(verdict.at_us);
    [view.second, view.index] = [null, null];
    const [first, end] = [Math.min(...told, view.event), Math.max(...told, view.event)].map((event) => view.scale.places[event]);
    // The check may have failed a moment after the last event.
    const broken = view.scale.place(verdict.at_us);
    const last = broken - end < FIRST_SPAN ? Math.max(broken, end) : end;
    // Show only the end of a long explanation, unless it involves only clients, which have few events.
    const isOfClients = told.length > 0 && verdict.told.every(([event]) => run.node[event] > run.servers);
    const span = isOfClients ? last - first : Math.min(last - first, FIRST_SPAN);
    view.show(last - span * 1.06 - 500, last + span * 0.06 + 500);
  }

  goToStory() {
    const { view } = this;
    element("trueTime").checked = false;
    this.showStory(true);
    Object.assign(view, { event: view.story.last, second: null, index: null, shard: view.story.shard });
    view.show(...view.scale.span);
  }

  /** Shows either the failed shard's timeline alone, or everything. */
  showStory(isOnly) {
    this.view.story = isOnly ? this.view.shardStory : null;
    element("storyOnly").checked = isOnly;
    this.chooseScale();
  }

  chooseScale() {
    const { run, view } = this;
    view.useScale(element("trueTime").checked ? run.trueScale : view.story?.scale ?? run.evenScale);
  }

  /** Collapses or expands a group. */
  fold(group) {
    if (!this.view.unfolded.delete(group)) this.view.unfolded.add(group);
    this.update();
  }

  followShard(shard) {
    this.view.shard = shard;
    this.update();
  }

  clicked(x, y, isSecond) {
    const heading = this.lanes.headingAt?.(x, y);
    if (!heading) this.choose(this.lanes.eventAt(x, y), isSecond);
    else if (heading.group) this.fold(heading.group);
    else this.followShard(heading.shard);
  }

  choose(event, isSecond = false) {
    if ([this.run.node[event], this.run.other[event]].some((node) => this.view.leavesOut(node))) this.showStory(false);
    if (isSecond && this.view.event !== null && event !== this.view.event) this.view.second = event;
    else [this.view.event, this.view.second] = [event, null];
    this.view.reveal(event);
    this.update();
  }

  /** Schedules a redraw. Calls before the next frame are coalesced. */
  update() {
    this.view.relate();
    if (this.run.groups.length > 0) this.lanes.layOut();
    this.isStale = true;
    this.drawSoon();
  }

  drawSoon() {
    if (this.isWaiting) return;
    this.isWaiting = true;
    requestAnimationFrame(() => {
      this.isWaiting = false;
      this.draw();
    });
  }

  draw() {
    const { run, view, lanes } = this;
    const go = (event) => this.choose(event);
    lanes.draw();
    this.minimap.draw();
    element("caption").textContent = `${words.lostMark} ${element("trueTime").checked ? "" : words.notToScale}`;
    element("hidden").textContent = lanes.hidden > 0 ? say(words.hidden, { count: lanes.hidden }) : "";
    if (this.isStale) {
      this.isStale = false;
      const events = view.isFiltered() ? this.all.filter((event) => view.isShown(event)) : this.all;
      this.list.update(events);
      element("count").textContent = events.length === 0 ? words.none : say(words.count, { count: events.length, all: run.length });
      this.drawCards();
      element("story").replaceChildren(...story(run, view, go));
      element("details").replaceChildren(...details(run, view, go));
    }
    clearTimeout(this.addressTimer);
    this.addressTimer = setTimeout(() => this.writeAddress(), 200);
  }

  drawCards() {
    const { run, view } = this;
    const acts = { fold: (group) => this.fold(group), follow: (index, group) => this.follow(index, group), followShard: (shard) => this.followShard(shard) };
    const focused = element("cards").querySelector(":focus")?.id;
    element("cards").replaceChildren(...(run.groups.length > 0 ? groupCards(run, view, acts) : cards(run, view.event, acts.follow)));
    // The button that was pressed has been replaced.
    if (focused) element(focused)?.focus();
  }

  follow(index, group = this.run.groupOf(this.run.node[this.view.event]) ?? this.view.group) {
    Object.assign(this.view, { index, group });
    if (group && index !== null) this.view.unfolded.add(group);
    element("index").value = index ?? "";
    const life = index === null ? [] : this.run.life(index, group);
    if (life.length > 0) {
      const [first, last] = [life[0], life.at(-1)].map((event) => this.view.scale.places[event]);
      const margin = (last - first) * 0.1 + 1000;
      this.view.show(first - margin, last + margin);
      [this.view.event, this.view.second] = [life[0], null];
    }
    this.update();
  }

  /** Moves in one direction to the next event that `isMeant` accepts. */
  step(direction, isMeant) {
    const { run, view } = this;
    const start = view.event ?? (direction > 0 ? -1 : run.length);
    for (let event = start + direction; event >= 0 && event < run.length; event += direction) {
      if (isMeant(event) && view.isShown(event)) return this.choose(event);
    }
  }

  isMeant(unit) {
    const { run } = this;
    const { verdict } = run.file;
    const broken = verdict ? run.lastBefore(verdict.at_us) : -1;
    const faults = [KIND.CRASHED, KIND.STARTED, KIND.FAULT, KIND.NETWORK, KIND.LOST, KIND.STALLED];
    return {
      event: () => true,
      message: (event) => run.kind[event] === KIND.RECEIVED || run.kind[event] === KIND.LOST,
      change: (event) => run.firstChange[event] > 0,
      fault: (event) => faults.includes(run.kind[event]),
      check: (event) => run.kind[event] === KIND.CHECKED || event === broken,
    }[unit];
  }

  zoom(factor, around = (this.view.from + this.view.to) / 2) {
    const { view } = this;
    view.show(around - (around - view.from) * factor, around + (view.to - around) * factor);
    this.drawSoon();
  }

  pan(share) {
    const span = this.view.to - this.view.from;
    this.view.show(this.view.from + span * share, this.view.to + span * share);
    this.drawSoon();
  }

  listen() {
    const unit = () => document.querySelector("input[name=unit]:checked").value;
    const clicks = {
      previous: () => this.step(-1, this.isMeant(unit())),
      next: () => this.step(1, this.isMeant(unit())),
      zoomIn: () => this.zoom(0.5),
      zoomOut: () => this.zoom(2),
      fit: () => this.zoom(Infinity),
      failure: () => { this.goToFailure(); this.update(); },
      help: () => element("helpBox").showModal(),
      closeHelp: () => element("helpBox").close(),
      copy: async () => {
        await navigator.clipboard.writeText(element("command").textContent);
        element("copy").textContent = words.copied;
      },
    };
    for (const [id, act] of Object.entries(clicks)) element(id).addEventListener("click", act);
    element("search").addEventListener("input", () => { this.view.search = element("search").value.toLowerCase(); this.update(); });
    element("index").addEventListener("change", () => {
      const index = parseInt(element("index").value, 10);
      this.follow(index > 0 ? index : null);
    });
    element("lostOnly").addEventListener("change", () => { this.view.lostOnly = element("lostOnly").checked; this.update(); });
    element("trueTime").addEventListener("change", () => { this.chooseScale(); this.drawSoon(); });
    element("storyOnly").addEventListener("change", () => {
      if (element("storyOnly").checked) this.goToStory();
      else this.showStory(false);
      this.update();
    });
    element("singleKeys").addEventListener("change", () => { this.hasSingleKeys = element("singleKeys").checked; });
    addEventListener("keydown", (key) => this.pressed(key));
    addEventListener("resize", () => this.drawSoon());
    addEventListener("hashchange", () => { if (location.hash !== this.address) { this.readAddress(); this.update(); } });
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => { this.minimap.back = null; this.drawSoon(); });
    this.listenToPointer();
  }

  listenToPointer() {
    const lanes = element("lanes");
    let drag = null;
    lanes.addEventListener("pointerdown", (pointer) => {
      drag = { x: pointer.clientX, from: this.view.from, to: this.view.to, moved: false };
      lanes.setPointerCapture(pointer.pointerId);
    });
    lanes.addEventListener("pointermove", (pointer) => {
      if (!drag) return;
      const moved = pointer.clientX - drag.x;
      if (Math.abs(moved) < 4 && !drag.moved) return;
      drag.moved = true;
      const way = (moved / (this.lanes.width - this.lanes.names)) * (drag.to - drag.from);
      this.view.show(drag.from - way, drag.to - way);
      this.drawSoon();
    });
    lanes.addEventListener("pointerup", (pointer) => {
      const box = lanes.getBoundingClientRect();
      if (drag && !drag.moved) this.clicked(pointer.clientX - box.left, pointer.clientY - box.top, pointer.shiftKey);
      drag = null;
    });
    lanes.addEventListener("wheel", (wheel) => {
      // Without a modifier key, the wheel scrolls the page.
      if (!wheel.ctrlKey && !wheel.shiftKey) return;
      wheel.preventDefault();
      const x = wheel.clientX - lanes.getBoundingClientRect().left;
      this.zoom(2 ** ((wheel.deltaY || wheel.deltaX) / 300), this.lanes.placeAt(x));
    }, { passive: false });
    const minimap = element("minimap");
    const jump = (pointer) => {
      if (pointer.buttons === 0) return;
      const [place, half] = [this.minimap.placeAt(pointer.offsetX), (this.view.to - this.view.from) / 2];
      this.view.show(place - half, place + half);
      this.drawSoon();
    };
    minimap.addEventListener("pointerdown", jump);
    minimap.addEventListener("pointermove", jump);
  }

  pressed(key) {
    const isTyping = key.target.matches?.("input[type=search], input[type=number]");
    if (element("helpBox").open || key.altKey || key.metaKey) return;
    if (key.key === "Escape") {
      if (isTyping) key.target.blur();
      else if (this.view.index !== null) this.follow(null);
      else [this.view.event, this.view.second] = this.view.second === null ? [null, null] : [this.view.event, null];
      return this.update();
    }
    if (isTyping) return;
    const isChoice = key.target.matches?.("input[type=radio]");
    if (key.target === element("minimap") && key.key.startsWith("Arrow")) {
      key.preventDefault();
      return this.pan(key.key === "ArrowLeft" || key.key === "ArrowUp" ? -0.25 : 0.25);
    }
    const inList = key.target === element("events");
    const direction = { ArrowLeft: -1, ArrowRight: 1, ...(inList ? { ArrowUp: -1, ArrowDown: 1 } : {}) }[key.key];
    if (direction && !isChoice) {
      key.preventDefault();
      const unit = document.querySelector("input[name=unit]:checked").value;
      return this.step(direction, this.isMeant(inList ? "event" : key.shiftKey ? "message" : key.ctrlKey ? "change" : unit));
    }
    const act = this.hasSingleKeys && !key.ctrlKey ? this.keys()[key.key] : undefined;
    if (act) {
      key.preventDefault();
      act();
    }
  }

  keys() {
    const isFault = this.isMeant("fault");
    const isCheck = this.isMeant("check");
    const isEither = (event) => isFault(event) || isCheck(event);
    const { run, view } = this;
    return {
      n: () => this.step(1, isEither),
      p: () => this.step(-1, isEither),
      x: () => { this.goToFailure(); this.update(); },
      c: () => { if (view.event !== null && run.cause[view.event] >= 0) this.choose(run.cause[view.event]); },
      e: () => { const from = view.event; this.step(1, (event) => run.cause[event] === from); },
      "+": () => this.zoom(0.5),
      "=": () => this.zoom(0.5),
      "-": () => this.zoom(2),
      0: () => this.zoom(Infinity),
      "[": () => this.pan(-0.25),
      "]": () => this.pan(0.25),
      i: () => element("index").focus(),
      "/": () => element("search").focus(),
      f: () => (element("classes").hidden ? element("lostOnly") : element("classes").querySelector("input")).focus(),
      l: () => element("events").focus(),
      "?": () => element("helpBox").showModal(),
    };
  }
}

chooseLanguage(new URLSearchParams(location.hash.slice(1)).get("lang"));
unpack(element("trace").textContent).then((run) => {
  // Exposed for the page's tests.
  window.page = new Page(run);
});
