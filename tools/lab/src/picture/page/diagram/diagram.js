// The space-time diagram's canvas, with its zooming, panning and clicks.
import { byId, field, iconButton, set } from "../dom.js";
import { say, words } from "../words.js";
import { GroupLanes } from "./group_lanes.js";
import { Lanes } from "./lanes.js";
/** @import { Page } from "../page.js" */
/** @import { View } from "./view.js" */

export class Diagram {
  canvas = byId("lanes");
  /** @type {{view: View, lanes: Lanes} | undefined} */
  cached;

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    byId("zoom").append(
      iconButton("minus", words.zoomOut, () => this.zoom(2)),
      iconButton("plus", words.zoomIn, () => this.zoom(0.5)),
      iconButton("fit", words.fit, () => this.zoom(Infinity)));
    set(byId("trueTime"), { change: () => page.adjust(() => {
      page.view.isLinear = field("trueTime").checked;
      page.view.chooseScale();
    }) });
    set(byId("storyOnly"), { change: () => (field("storyOnly").checked ? page.dispatch({ type: "failure" }) : page.adjust(() => page.view.showStory(false))) });
    new ResizeObserver(() => requestAnimationFrame(() => page.render())).observe(byId("diagram"));
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => page.render());
    this.listenToPointer();
  }

  /** The lanes are laid out on first use, since many runs are only seen as a cluster. */
  get lanes() {
    const { run, view } = this.page;
    if (this.cached?.view !== view) this.cached = { view, lanes: new (run.groups.length > 0 ? GroupLanes : Lanes)(this.canvas, run, view) };
    return this.cached.lanes;
  }

  /**
   * @param {number} factor
   * @param {number} [around]
   */
  zoom(factor, around) {
    this.page.adjust(() => this.page.view.zoom(factor, around));
  }

  /** @param {number} share */
  pan(share) {
    this.page.adjust(() => this.page.view.pan(share));
  }

  draw() {
    const { lanes, page: { view, run, time } } = this;
    if (run.groups.length > 0) lanes.layOut();
    lanes.draw(time);
    field("trueTime").checked = view.isLinear;
    field("storyOnly").checked = view.story !== null;
    byId("storyOnlyBox").hidden = !run.shardStory;
    byId("storyOnlyWords").textContent = say(words.storyOnly, { shard: run.shardStory?.shard });
    byId("caption").textContent = [
      lanes.hidden && say(words.hidden, { count: lanes.hidden }), words.lostMark, !view.isLinear && words.notToScale, run.groups.length && words.legend,
    ].filter(Boolean).join(" ");
  }

  /** @param {PointerEvent} pointer */
  click({ offsetX: x, offsetY: y, shiftKey }) {
    const { lanes, page } = this;
    const heading = lanes instanceof GroupLanes && lanes.headingAt(x, y);
    if (!heading) page.dispatch({ type: "event", event: lanes.eventAt(x, y), isSecond: shiftKey });
    else if ("group" in heading) page.fold(heading.group);
    else page.dispatch({ type: "shard", shard: heading.shard });
  }

  listenToPointer() {
    const { canvas } = this;
    /** @type {{x: number, hasMoved: boolean} | null} */
    let drag = null;
    canvas.addEventListener("pointerdown", (pointer) => {
      drag = { x: pointer.clientX, hasMoved: false };
      canvas.setPointerCapture(pointer.pointerId);
    });
    canvas.addEventListener("pointermove", ({ clientX: x }) => {
      if (!drag || (Math.abs(x - drag.x) < 4 && !drag.hasMoved)) return;
      this.pan((drag.x - x) / (this.lanes.width - this.lanes.names));
      drag = { x, hasMoved: true };
    });
    canvas.addEventListener("pointerup", (pointer) => drag && !drag.hasMoved && this.click(pointer));
    canvas.addEventListener("lostpointercapture", () => (drag = null));
    canvas.addEventListener("wheel", (wheel) => {
      // Without a modifier key, the wheel scrolls.
      if (!wheel.ctrlKey && !wheel.shiftKey) return;
      wheel.preventDefault();
      this.zoom(2 ** ((wheel.deltaY || wheel.deltaX) / 300), this.lanes.placeAt(wheel.offsetX));
    }, { passive: false });
  }
}
