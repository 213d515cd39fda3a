// The page's view state: the visible range, the selection and the filters.
"use strict";

/** The event classes that can be hidden, with their keys in `words`. */
const CLASSES = ["votes", "appends", "heartbeats", "snapshots", "clients", "others"];

/** Pixels per message: below the first, the initial view zooms in to the second. */
const CROWDED_SPACING = 20;
const READABLE_SPACING = 70;

/** The current view. */
class View {
  constructor(run) {
    Object.assign(this, { run, scale: run.evenScale, from: 0, to: run.evenScale.end, event: null, second: null, index: null, marked: new Set(), cone: null, relation: "" });
    this.classes = new Set(CLASSES);
    this.lostOnly = false;
    this.search = "";
    this.shardStory = run.file.shard_story ? new ShardStory(run, run.file.shard_story) : null;
    /** The shard timeline if it is shown alone, the followed shard, and the group whose log `index` refers to. */
    Object.assign(this, { story: null, shard: null, group: run.groups[0], unfolded: new Set() });
  }

  /** True for a client that is not involved in the displayed shard timeline. */
  leavesOut(node) {
    return this.story !== null && node > this.run.servers && !this.story.cast.has(node);
  }

  timeInWords(time) {
    if (this.run.file.run.counts_lines) return say(words.line, { number: Math.round(time / 1000) });
    return `${(time / 1e6).toFixed(6)} s`;
  }

  /** Switches between the linear and the evened-out time scale, keeping the same events on screen. */
  useScale(scale) {
    const [from, to] = [this.scale.time(this.from), this.scale.time(this.to)];
    this.scale = scale;
    this.showTimes(from, to);
  }

  showTimes(from, to) {
    this.show(this.scale.place(from), this.scale.place(to));
  }

  isFiltered() {
    return this.classes.size < CLASSES.length || this.lostOnly || this.search !== "";
  }

  /** True if an event passes both the filters and the search. */
  isShown(event) {
    const { run } = this;
    if (!this.isFiltered()) return true;
    if (!this.classes.has(run.classOf(event))) return false;
    if (this.lostOnly && run.kind[event] !== KIND.LOST) return false;
    return this.search === "" || `${run.inWords(event)} ${run.nameOf(event)}`.toLowerCase().includes(this.search);
  }

  /** Shows the range between two positions, at least 100 units wide. */
  show(from, to) {
    const span = Math.min(Math.max(to - from, 100), this.scale.end * 1.04);
    const centre = Number.isFinite(from + to) ? (from + to) / 2 : 0;
    // Leave a margin around the first and the last event.
    const edge = span * 0.02;
    this.from = Math.min(Math.max(centre - span / 2, -edge), this.scale.end - span + edge);
    this.to = this.from + span;
  }

  /**
   * Reveals an event, and zooms in if too many messages are in view to tell them apart.
   * @param {number} event
   * @param {number} width The width of the diagram, in pixels.
   * @returns {void}
   */
  focusOn(event, width) {
    this.reveal(event);
    const { run, scale: { places } } = this;
    const sends = run.ends.map((end) => run.sending[end]).filter((sent) => places[sent] >= this.from && places[sent] <= this.to);
    if (sends.length <= width / CROWDED_SPACING) return;
    sends.sort((one, other) => one - other);
    const count = Math.max(Math.ceil(width / READABLE_SPACING), 1);
    const start = Math.max(partitionPoint(sends.length, (place) => sends[place] <= event) - count, 0);
    const [first, last] = [places[Math.min(sends[start], event)], places[Math.max(sends[start + count - 1], event)]];
    const margin = (last - first) * 0.06;
    this.show(first - margin, last + margin);
  }

  /** Pans as little as possible to bring an event into view. */
  reveal(event) {
    const place = this.scale.places[event];
    const span = this.to - this.from;
    if (place < this.from + span * 0.05) this.show(place - span * 0.3, place + span * 0.7);
    else if (place > this.to - span * 0.05) this.show(place - span * 0.7, place + span * 0.3);
  }

  /** The causal path to an event. If the event completes an operation in a proof, covers the whole proof. */
  reasons(event) {
    const { run } = this;
    // Every displayed event of a shard timeline leads to the failure.
    if (this.story && !groupAround(run, event)) return [event];
    const proof = run.file.operations.filter((one) => one.is_proof).map((one) => one.returned ?? one.called);
    return proof.includes(event) ? proof.flatMap((one) => run.reasons(one)) : run.reasons(event);
  }

  /** Computes which events are causally related to the selected ones. */
  relate() {
    const { run, event, second } = this;
    this.cone = event === null ? null : run.cone(event);
    this.relation = "";
    if (this.index !== null) this.marked = new Set(run.life(this.index, this.group));
    else this.marked = new Set(event === null ? [] : this.reasons(event));
    if (event === null || second === null) return;
    const [first, last] = [Math.min(event, second), Math.max(event, second)];
    const chain = run.chain(first, last);
    this.marked = new Set(chain ? chain.events : [event, second]);
    if (chain === null) this.relation = words.concurrent;
    else if (first !== event) this.relation = words.after;
    else this.relation = chain.messages === 0 ? words.beforeHere : say(words.before, { count: chain.messages });
  }
}
