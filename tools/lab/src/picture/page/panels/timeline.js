// The playback controls, and a slider over the whole run: the servers' terms and roles, and the clients' operations or locks.
import { termColour } from "../cluster/ring.js";
import { byId, field, html, iconButton, render, set, svg } from "../dom.js";
import { ROLES } from "../model/file.js";
import { stepBy } from "../stepping.js";
import { seconds, words } from "../words.js";
/** @import { Run } from "../model/run.js" */
/** @import { Page } from "../page.js" */

/** The height of a lane, and of all lanes together, at most. */
const TIMELINE = { lane: 12, lanes: 84 };

/** The width of the lanes' coordinate system. */
const TIMELINE_UNITS = 2000;

export class Timeline {
  /** The view for which the unit of a step was last chosen. */
  mode = "";
  picture = svg("svg", { "aria-hidden": "true" });
  /** Frames the part that the diagram shows. */
  range = html("div", { class: "range" });
  slider = html("input", { type: "range", "aria-label": words.time });
  element = html("div", { class: "timeline" }, this.picture, this.range, this.slider);

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    set(this.slider, { input: () => page.dispatch({ type: "seek", time: this.slider.valueAsNumber }) });
    set(byId("speed"), { change: () => (page.player.speed = Number(field("speed").value)) });
    byId("playback").append(this.element);
  }

  draw() {
    const { page } = this;
    const { run, view, time, player: { isPlaying }, selection: { mode } } = page;
    if (mode !== this.mode) field("unit").value = { shards: run.file.protocol ? "protocol" : "event", cluster: "round", diagram: "event" }[mode];
    byId("protocolUnit").hidden = !run.file.protocol;
    this.mode = mode;
    const clock = run.file.run.counts_lines ? view.timeInWords(time) : seconds(time);
    const [from, to] = [view.from, view.to].map((place) => this.x(Math.min(Math.max(view.scale.time(place), 0), run.end)));
    render(this.picture, page.revision, () => this.shapes(run));
    set(this.element, { "--now": this.x(time) });
    set(this.range, { hidden: mode !== "diagram", "--from": from, "--to": to });
    set(this.slider, { max: run.end, "aria-valuetext": clock }).valueAsNumber = time;
    byId("clock").textContent = clock;
    const toggle = isPlaying ? "pause" : "play";
    render(byId("transport"), toggle, () => [
      iconButton("back", words.back, () => stepBy(page, -1)),
      iconButton(toggle, words[toggle], () => page.togglePlayback()),
      iconButton("forward", words.forward, () => stepBy(page, 1)),
    ]);
  }

  /** @param {number} time */
  x(time) {
    return `${(100 * time) / this.page.run.end}%`;
  }

  /** @param {Run} run */
  shapes(run) {
    const callers = new Set(run.file.operations.map(({ called }) => run.node[called]));
    const nodes = [...run.names.keys()].filter((node) => run.isServer(node) || callers.has(node) || run.locks.tenures[node].length > 0);
    const bottom = Math.max(Math.min(nodes.length * TIMELINE.lane, TIMELINE.lanes), 2 * TIMELINE.lane);
    const height = bottom / nodes.length;
    set(this.picture, { height: bottom + 16 });
    const shapes = [svg("svg", { height: bottom, viewBox: `0 0 ${TIMELINE_UNITS} ${nodes.length}`, preserveAspectRatio: "none" }, ...timelineBars(run, nodes))];
    nodes.forEach((node, lane) => {
      const group = run.groupOf(node);
      const name = height >= 8 ? run.names[node] : group && node === group.first + (group.servers >> 1) ? group.letter : "";
      if (name.length <= 3) shapes.push(svg("text", { x: -18, y: (lane + 0.5) * height }, name));
    });
    const power = 10 ** Math.floor(Math.log10(run.end / 6));
    const tick = power * ([1, 2, 5].find((factor) => run.end / (factor * power) <= 6) ?? 10);
    for (let time = 0; time <= run.end; time += tick) {
      shapes.push(svg("text", { x: this.x(time), y: bottom + 10 }, run.file.run.counts_lines ? String(time / 1e3) : `${Number((time / 1e6).toPrecision(6))} s`));
    }
    shapes.push(...run.fired.map(({ at }) => svg("circle", { cx: this.x(at), cy: -5, r: 3 })));
    if (run.verdict) shapes.push(svg("line", { class: "failure", x1: this.x(run.verdict.at_us), x2: this.x(run.verdict.at_us), y1: -8, y2: bottom }));
    return shapes;
  }
}

/**
 * Bars that look alike share a path, because a storm has thousands.
 * @param {Run} run
 * @param {number[]} nodes
 */
function timelineBars(run, nodes) {
  /** @type {Map<string, {class: string, "--term": string, d: string}>} */
  const paths = new Map();
  /** @type {(node: number, from: number, to: number, look: string, colour?: string, least?: number) => void} */
  const add = (node, from, to, look, colour = "", least = 0) => {
    const path = paths.get(look + colour) ?? { class: look, "--term": colour, d: "" };
    const width = Math.max(((to - from) * TIMELINE_UNITS) / run.end, least);
    path.d += `M${((to * TIMELINE_UNITS) / run.end).toFixed(1)} ${nodes.indexOf(node) + 0.5}h${(-width).toFixed(1)}`;
    paths.set(look + colour, path);
  };
  for (const node of nodes) {
    for (const { from, to, isUp, term, role } of run.stretches[node]) add(node, from, to, isUp ? ROLES[role] : "crashed", termColour(term));
    for (const { from, to, phase } of run.locks.tenures[node]) add(node, from, Math.min(to, run.end), phase, "", 2);
  }
  // The operations that cannot be ordered are drawn last, and wide enough to find.
  for (const [operations, look, least] of /** @type {const} */ ([[run.file.operations, "operation", 2], [run.proof, "proof", 14]])) {
    for (const { called, returned } of operations) add(run.node[called], run.at[called], run.at[returned ?? -1] ?? run.end, look, "", least);
  }
  return [...paths.values()].map((path) => svg("path", path));
}
