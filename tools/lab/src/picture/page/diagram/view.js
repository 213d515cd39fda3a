// How the reader looks at a run: the filters, the diagram's visible range, and the events that the selection highlights.
import { wholeNumber } from "../model/address.js";
import { causalChain, causalCone, causesOf, lifeOfEntry } from "../model/causality.js";
import { KIND, partitionPoint } from "../model/file.js";
import { groupAround } from "../model/groups.js";
import { NOTHING_SELECTED, showsFailure } from "../model/selection.js";
import { say, words } from "../words.js";
import { Scale, StoryScale } from "./scales.js";
import LOOK from "../theme.json" with { type: "json" };
/** @import { UserAction } from "../model/actions.js" */
/** @import { Group } from "../model/file.js" */
/** @import { ShardStory } from "../model/groups.js" */
/** @import { Selection } from "../model/selection.js" */
/** @import { TracedRun } from "../model/traced_run.js" */

/** The event classes that can be hidden, with their keys in `words`. */
export const CLASSES = /** @type {const} */ (["votes", "appends", "heartbeats", "snapshots", "clients", "others"]);

/** Pixels per message: below the first, the initial view zooms in to the second. */
const CROWDED_SPACING = 20;
const READABLE_SPACING = 70;

/** The widest initial view of a failure, in scale units. */
const FIRST_SPAN = 60_000;

/** The actions that leave the moment as it is. */
const STAYING = ["message", "line", "lineOnPath", "listHits", "frame", "node", "shard", "tab", "mode", "back", "closeCode"];

export class View {
  selection = NOTHING_SELECTED;
  /** @type {ShardStory | null} The failed shard's timeline, while it is shown alone. */
  story = null;
  /** @type {Set<Group>} */
  unfolded = new Set();
  /** @type {Set<string>} */
  classes = new Set(CLASSES);
  lostOnly = false;
  search = "";
  isLinear = false;
  /** The visible range, in the units of `scale`. */
  from = 0;
  to = 0;
  /** @type {Set<number>} This and the next two fields are the results of `relate`. */
  marked = new Set();
  /** @type {Uint8Array | null} */
  cone = null;
  relation = "";

  /**
   * @param {TracedRun} run
   * @param {View} [old] That of an earlier version of the run, whose filters and zoom are kept.
   */
  constructor(run, old) {
    const story = run.file.shard_story;
    this.run = run;
    // Events come in sub-millisecond bursts separated by long idle periods, so the gaps are evened out.
    this.evenScale = new Scale(run, (gap) => (gap === 0 ? 0 : Math.min(Math.max(gap, LOOK.gap.least), LOOK.gap.most)));
    this.storyScale = story && new StoryScale(this.evenScale, story.moments_us);
    /** @type {Scale | StoryScale} */
    this.scale = this.evenScale;
    this.to = this.scale.end;
    if (!old) return;
    const { classes, lostOnly, search, isLinear } = old;
    Object.assign(this, { classes, lostOnly, search, isLinear });
    this.unfolded = new Set(run.groups.filter(({ letter }) => [...old.unfolded].some((group) => group.letter === letter)));
    this.chooseScale();
    this.show(old.from, old.to);
  }

  /** @param {Selection} selection */
  select(selection) {
    const old = this.selection;
    this.selection = selection;
    if (/** @type {const} */ (["event", "second", "index", "group"]).some((part) => old[part] !== selection[part])) this.relate();
  }

  /**
   * Brings into view what an action has selected.
   * @param {UserAction} action
   * @param {number} time
   */
  react(action, time) {
    const life = action.type === "index" && action.index !== null ? [...this.marked] : [];
    if (life.length > 0) {
      const group = this.run.groups[this.selection.group];
      const first = this.scale.places[life[0]];
      const last = this.scale.places[life[life.length - 1]];
      const margin = (last - first) * 0.1 + 1000;
      if (group) this.unfolded.add(group);
      this.show(first - margin, last + margin);
    }
    if (action.type === "failure") this.showFailure();
    if (action.type === "failure" ? time < this.run.stop : !STAYING.includes(action.type)) this.revealSelection(time);
  }

  /** @param {number} time */
  revealSelection(time) {
    const { run, selection } = this;
    const event = selection.event ?? -1;
    // A shard's timeline has its own range.
    if (this.story && showsFailure(run, selection)) return;
    if ([run.node[event], run.other[event]].some((node) => this.leavesOut(node))) this.showStory(false);
    this.reveal(time);
  }

  /** The parameters of the URL that restore this view. Null stands for one that is left out. */
  toAddress() {
    const { run, classes, storyScale } = this;
    // A shard timeline's margins have zero duration, so they cannot be restored from timestamps.
    const isWholeStory = this.story && storyScale?.span.every((place, end) => Math.abs(place - [this.from, this.to][end]) < 1);
    /** @param {number} place */
    const time = (place) => (this.selection.mode !== "diagram" || isWholeStory ? null : Math.max(Math.round(this.scale.time(place)), 0));
    return {
      from: time(this.from), to: time(this.to), find: this.search || null, show: classes.size < CLASSES.length ? [...classes].join(",") : null,
      unfold: run.groups.length > 0 ? [...this.unfolded].map(({ letter }) => letter).join("") : null, story: run.shardStory && !this.story ? 0 : null,
    };
  }

  /** @param {URLSearchParams} asked */
  readAddress(asked) {
    const from = wholeNumber(asked.get("from"));
    const to = wholeNumber(asked.get("to"));
    this.search = asked.get("find")?.toLowerCase() ?? "";
    this.classes = new Set(CLASSES.filter((name) => asked.get("show")?.split(",").includes(name) ?? true));
    if (asked.has("unfold")) this.unfolded = new Set(this.run.groups.filter(({ letter }) => asked.get("unfold")?.includes(letter)));
    if (asked.get("story") === "0") this.showStory(false);
    if (from !== null && to !== null) this.showTimes(from, to);
  }

  /**
   * True for a client that is not involved in the displayed shard timeline.
   * @param {number} node
   */
  leavesOut(node) {
    return this.story !== null && node > this.run.servers && !this.story.cast.has(node);
  }

  /** @param {number} time */
  timeInWords(time) {
    if (this.run.file.run.counts_lines) return say(words.line, { number: Math.round(time / 1000) });
    return `${(time / 1e6).toFixed(6)} s`;
  }

  /**
   * Shows either the failed shard's timeline alone, or everything.
   * @param {boolean} isOnly
   */
  showStory(isOnly) {
    this.story = isOnly ? this.run.shardStory : null;
    this.chooseScale();
    this.relate();
  }

  /** Switches to the scale that the settings call for, keeping the same events on screen. */
  chooseScale() {
    const [from, to] = [this.scale.time(this.from), this.scale.time(this.to)];
    this.scale = this.isLinear ? new Scale(this.run, (gap) => gap) : (this.story && this.storyScale) ?? this.evenScale;
    this.showTimes(from, to);
  }

  /**
   * @param {number} from
   * @param {number} to
   */
  showTimes(from, to) {
    this.show(this.scale.place(from), this.scale.place(to));
  }

  isFiltered() {
    return this.classes.size < CLASSES.length || this.lostOnly || this.search !== "";
  }

  /**
   * True if an event passes both the filters and the search.
   * @param {number} event
   */
  isShown(event) {
    const { run } = this;
    if (!this.isFiltered()) return true;
    if (!this.classes.has(run.classOf(event))) return false;
    if (this.lostOnly && run.kind[event] !== KIND.LOST) return false;
    return this.search === "" || `${run.inWords(event)} ${run.nameOf(event)}`.toLowerCase().includes(this.search);
  }

  /**
   * Shows the range between two positions, at least 100 units wide.
   * @param {number} from
   * @param {number} to
   */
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
    this.reveal(this.run.at[event] ?? 0);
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

  /**
   * Pans as little as possible to bring a time into view.
   * @param {number} time
   */
  reveal(time) {
    const place = this.scale.place(time);
    const span = this.to - this.from;
    if (place < this.from + span * 0.05) this.show(place - span * 0.3, place + span * 0.7);
    else if (place > this.to - span * 0.05) this.show(place - span * 0.7, place + span * 0.3);
  }

  /** @param {number} factor */
  zoom(factor, around = (this.from + this.to) / 2) {
    this.show(around - (around - this.from) * factor, around + (this.to - around) * factor);
  }

  /** @param {number} share of the visible range */
  pan(share) {
    const distance = (this.to - this.from) * share;
    this.show(this.from + distance, this.to + distance);
  }

  /** Shows the events that led to the violation. */
  showFailure() {
    const { run, storyScale } = this;
    const { verdict, violation, proof } = run;
    if (!verdict || violation === null) return;
    if (storyScale) {
      this.isLinear = false;
      this.showStory(true);
      return this.show(storyScale.span[0], storyScale.span[1]);
    }
    this.unfolded = new Set(verdict.told.flatMap(([event]) => groupAround(run, event) ?? []));
    const told = [...verdict.told.map(([event]) => event), ...verdict.chain, ...proof.flatMap((one) => [one.called, one.returned ?? one.called])];
    const [first, end] = [Math.min(...told, violation), Math.max(...told, violation)].map((event) => this.scale.places[event]);
    // The check may have failed a moment after the last event.
    const broken = this.scale.place(verdict.at_us);
    const last = broken - end < FIRST_SPAN ? Math.max(broken, end) : end;
    // Show only the end of a long explanation, unless it involves only clients, which have few events.
    const isOfClients = told.length > 0 && verdict.told.every(([event]) => run.node[event] > run.servers);
    const span = isOfClients ? last - first : Math.min(last - first, FIRST_SPAN);
    this.show(last - span * 1.06 - 500, last + span * 0.06 + 500);
  }

  /**
   * The events to highlight with an event: its causal path, the whole proof that it is part of, or for the failure, those in the report.
   * @param {number} event
   */
  reasons(event) {
    const { run } = this;
    // Every displayed event of a shard timeline leads to the failure.
    if (this.story && !groupAround(run, event)) return [event];
    const proof = run.proof.map((one) => one.returned ?? one.called);
    if (proof.includes(event)) return proof.flatMap((one) => causesOf(run, one));
    // Causes are inferred from the rules of Raft, which a failing run has broken.
    if (run.verdict && event === run.violation) return [event, ...run.verdict.told.map(([told]) => told)];
    return causesOf(run, event);
  }

  /** Computes which events are causally related to the selected ones. */
  relate() {
    const { run, selection: { event, second, index, group } } = this;
    this.cone = event === null ? null : causalCone(run, event);
    this.relation = "";
    if (index !== null) this.marked = new Set(lifeOfEntry(run, index, run.groups[group]));
    else this.marked = new Set(event === null ? [] : this.reasons(event));
    if (event === null || second === null) return;
    const [first, last] = [Math.min(event, second), Math.max(event, second)];
    const chain = causalChain(run, first, last);
    this.marked = new Set(chain ? chain.events : [event, second]);
    if (chain === null) this.relation = words.concurrent;
    else if (first !== event) this.relation = words.after;
    else this.relation = chain.messages === 0 ? words.beforeHere : say(words.before, { count: chain.messages });
  }
}
