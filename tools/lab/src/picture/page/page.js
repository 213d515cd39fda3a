// The page: one run and one selection, shown as a cluster or as a space-time diagram. Only `render` draws.
import { Logs } from "./cluster/logs.js";
import { Ring } from "./cluster/ring.js";
import { drawShards } from "./cluster/shards.js";
import { Diagram } from "./diagram/diagram.js";
import { View } from "./diagram/view.js";
import { button, byId, render, set } from "./dom.js";
import { listenToKeys } from "./keys.js";
import { firstSelection, update } from "./model/actions.js";
import { fromAddress, toAddress } from "./model/address.js";
import { WHAT } from "./model/file.js";
import { rebase } from "./model/rebase.js";
import { modesOf, momentOf, nodeOf, showsFailure } from "./model/selection.js";
import { stateAt } from "./model/state.js";
import { Finder } from "./panels/finder.js";
import { drawHeader, drawVerdict } from "./panels/header.js";
import { Inspector } from "./panels/inspector.js";
import { Sidebar } from "./panels/sidebar.js";
import { Source } from "./panels/source.js";
import { Timeline } from "./panels/timeline.js";
import { Player } from "./player.js";
import { say, words } from "./words.js";
/** @import { Binding } from "./keys.js" */
/** @import { UserAction } from "./model/actions.js" */
/** @import { Group } from "./model/file.js" */
/** @import { Selection } from "./model/selection.js" */
/** @import { TracedRun } from "./model/traced_run.js" */
/** @import { Status } from "./panels/header.js" */

/**
 * @typedef {object} Host What `cargo lab play` adds to the page. A page in a file has none of it.
 * @property {Status} [status]
 * @property {Binding[]} [keys]
 * @property {(page: Page) => void} [draw]
 * @property {(one: number, other: number) => void} [toggleLink]
 * @property {(sent: number, status: string, hasCopies: boolean) => HTMLElement[]} [messageActions]
 * @property {() => boolean} [extend] Lengthens the run and plays on; false if it cannot.
 */

/** The actions during which playback goes on. */
const WHILE_PLAYING = ["moveTo", "node", "tab", "mode", "shard"];

/** The actions that open code, which a narrow window may have to scroll to. */
const OPENING_CODE = ["write", "codeOfEvent", "line"];

/** The actions that jump to another moment or to other code. The browser's Back undoes them. */
const JUMPS = [...OPENING_CODE, "hit", "failure"];

export const fragment = () => new URLSearchParams(location.hash.slice(1));

export class Page {
  /** Counts the runs that have been shown, so that panels know when to rebuild. */
  revision = 0;
  addressTimer = 0;
  player = new Player(this);
  source = new Source(this);
  finder = new Finder(this);
  inspector = new Inspector(this);
  sidebar = new Sidebar(this);
  timeline = new Timeline(this);
  diagram = new Diagram(this);
  logs = new Logs((index) => this.follow(index));
  ring = new Ring({
    node: (node) => this.dispatch({ type: "node", node }),
    message: (event) => this.dispatch({ type: "message", event }),
    link: (one, other) => this.host.toggleLink?.(one, other),
  });

  /**
   * @param {TracedRun} run
   * @param {Host} host
   */
  constructor(run, host = {}) {
    this.run = run;
    this.host = host;
    this.selection = firstSelection(run);
    /** This and `state` follow from the selection. */
    this.node = 1;
    this.state = stateAt(run, run.momentAt(0));
    /** The zoom and the filters. */
    this.view = new View(run);
    byId("cluster").append(this.ring.element);
    byId("logs").append(this.logs.element);
    byId("main").classList.add("ready");
    if (run.verdict && !run.scenario) this.view.showFailure();
    if (!run.verdict || run.scenario || run.isExperiment) this.view.focusOn(this.selection.event ?? run.sending[run.ends[0]] ?? 0, byId("stage").clientWidth);
    listenToKeys(this);
    addEventListener("hashchange", () => this.readAddress());
    this.readAddress();
    // For the page's tests.
    Reflect.set(window, "page", this);
  }

  get time() {
    return this.state.moment.time;
  }

  /** The send event of the selected message. */
  get sent() {
    return this.run.sending[this.selection.event ?? -1];
  }

  /** @param {UserAction} action */
  dispatch(action) {
    if (!WHILE_PLAYING.includes(action.type)) this.player.stop();
    const from = JUMPS.includes(action.type) ? this.address() : null;
    this.select(update(this.run, this.selection, action));
    this.view.react(action, this.time);
    this.render();
    if (from !== null && from !== this.address()) {
      history.replaceState(null, "", from);
      history.pushState(null, "", this.address());
    }
    if (OPENING_CODE.includes(action.type)) byId("source").scrollIntoView({ block: "nearest" });
  }

  /**
   * Changes the zoom, a filter, or what a panel has expanded. None of these is part of the selection.
   * @param {() => unknown} change
   */
  adjust(change) {
    change();
    this.render();
  }

  /**
   * Replaces the run with a new version of it.
   * @param {TracedRun} run
   * @param {number} [time] The moment to show instead of the selected one.
   */
  load(run, time) {
    const selection = rebase(this.run, run, this.selection);
    this.run = run;
    this.revision++;
    this.view = new View(run, this.view);
    this.select(time === undefined ? selection : update(run, selection, { type: "moveTo", time }));
    if (showsFailure(run, this.selection)) this.view.showFailure();
    this.view.reveal(this.time);
    this.render();
  }

  /** @param {Selection} selection */
  select(selection) {
    const { run } = this;
    this.selection = selection;
    this.node = nodeOf(run, selection);
    this.state = stateAt(run, momentOf(run, selection.cursor), run.groupOf(this.node) ?? run.groups[selection.group]);
    this.view.select(selection);
  }

  /** @param {number} time */
  showTime(time) {
    this.dispatch({ type: "moveTo", time });
  }

  /**
   * Shows the life of an entry in the selected server's log.
   * @param {number | null} index
   */
  follow(index) {
    this.dispatch({ type: "index", index, group: Math.max(this.run.groups.findIndex((group) => group === this.run.groupOf(this.node)), 0) });
  }

  /**
   * Collapses or expands a group.
   * @param {Group} group
   */
  fold(group) {
    if (!this.view.unfolded.delete(group)) this.view.unfolded.add(group);
    this.dispatch({ type: "node", node: group.first });
  }

  togglePlayback() {
    const isAtEnd = this.time >= this.run.end;
    if (this.player.isPlaying) return this.adjust(() => this.player.stop());
    if (isAtEnd && this.host.extend?.()) return;
    this.dispatch({ type: "seek", time: isAtEnd ? 0 : this.time });
    this.player.play(Infinity, () => this.time === this.run.stop && this.dispatch({ type: "failure" }));
  }

  readAddress() {
    const asked = fragment();
    this.player.stop();
    this.select(fromAddress(this.run, this.selection, asked));
    if (this.selection.cursor.kind !== "time" || this.time !== this.run.stop) this.view.revealSelection(this.time);
    this.view.readAddress(asked);
    byId("question").textContent = asked.get("ask");
    this.render();
  }

  address() {
    const asked = fragment();
    const all = { ...toAddress(this.run, this.selection), ...this.view.toAddress(), ask: asked.get("ask"), lang: asked.get("lang") };
    const pairs = Object.entries(all).filter(([, value]) => value !== null).map(([name, value]) => [name, String(value)]);
    return `#${new URLSearchParams(pairs)}`;
  }

  render() {
    const { run, state, node, sent, selection: { mode, code, index } } = this;
    set(byId("main"), { "data-view": mode });
    render(byId("views"), [mode, modesOf(run)], () => modesOf(run).map((one) =>
      button(words[one], () => this.dispatch({ type: "mode", mode: one }), { "aria-pressed": String(one === mode) })));
    drawHeader(run, this.host.status);
    drawVerdict(this);
    this.host.draw?.(this);
    this.timeline.draw();
    if (mode === "shards") drawShards(this);
    if (mode === "cluster") this.ring.draw(run, state, { node, sent }, code !== null);
    byId("finder").hidden = !run.sources;
    this.source.draw();
    byId("logs").hidden = !run.hasLogs || mode === "shards";
    if (state.servers.length > 0) {
      const inferred = state.servers.filter((server) => !run.variables.isExact(server.node, WHAT.LOG)).map(({ name }) => name);
      set(byId("logsInferred"), { hidden: inferred.length === 0 }).textContent =
        inferred.length < state.servers.length ? say(words.inferredFor, { servers: inferred.join(" ") }) : words.inferred;
      this.logs.draw(run, state, { node, index: index ?? (run.first[sent] > 0 ? run.last[sent] : 0) });
      this.inspector.draw();
    }
    this.sidebar.draw();
    if (mode === "diagram") this.diagram.draw();
    // Browsers limit how often the URL may change.
    clearTimeout(this.addressTimer);
    this.addressTimer = window.setTimeout(() => history.replaceState(null, "", this.address()), 200);
  }
}
