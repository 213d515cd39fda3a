// Turns a chapter's `<div class="animation">` into a player. `data-src` names the recording, the list inside has the
// captions, and `data-times` has the moment that each describes, in seconds. Without scripts, the list remains.
import { Logs } from "../tools/lab/src/picture/page/cluster/logs.js";
import { Ring } from "../tools/lab/src/picture/page/cluster/ring.js";
import { button, html, iconButton, reducedMotion, render, set } from "../tools/lab/src/picture/page/dom.js";
import { Run } from "../tools/lab/src/picture/page/model/run.js";
import { stateAt } from "../tools/lab/src/picture/page/model/state.js";
import { Player } from "../tools/lab/src/picture/page/player.js";
import { IS_CHINESE, words } from "../tools/lab/src/picture/page/words.js";
/** @import { Outcome } from "../tools/lab/src/picture/page/model/file.js" */

/** During playback, the milliseconds that a caption stays per character. Chinese characters say more. */
const READING_TIME = IS_CHINESE ? 90 : 35;

class Figure {
  step = 0;
  /** True while the figure advances by itself. */
  isPlaying = false;
  timer = 0;
  time = 0;
  player = new Player(this);
  ring = new Ring();
  logs = new Logs();
  transport = html("div", { class: "transport" });

  /**
   * @param {HTMLElement} placeholder
   * @param {Outcome} outcome
   */
  constructor(placeholder, outcome) {
    this.times = (placeholder.dataset.times ?? "").split(" ").map((time) => Math.round(Number(time) * 1e6));
    this.captions = [...placeholder.querySelectorAll("li")];
    this.run = new Run(outcome.trace, outcome);
    placeholder.replaceChildren(html("figure", { class: "raft" },
      html("div", { class: "scene" }, this.ring.element, this.run.hasLogs ? this.logs.element : ""),
      html("figcaption", {}, this.transport, html("ol", { "aria-live": "polite" }, ...this.captions))));
    placeholder.addEventListener("keydown", (event) => this.press(event));
    this.go(0);
  }

  /** @param {KeyboardEvent} event */
  press(event) {
    const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!direction || event.altKey || event.metaKey) return;
    // mdBook would turn the page.
    event.stopPropagation();
    this.go(this.step + direction);
  }

  /**
   * Shows a step. Only the transition to the next one is animated.
   * @param {number} step
   */
  go(step, keepsPlaying = false) {
    if (step < 0 || step >= this.times.length) return;
    clearTimeout(this.timer);
    const isAnimated = step === this.step + 1 && !reducedMotion.matches;
    this.step = step;
    this.isPlaying = keepsPlaying && step + 1 < this.times.length;
    const arrived = () => {
      if (this.isPlaying) this.timer = window.setTimeout(() => this.go(step + 1, true), this.captions[step].innerText.length * READING_TIME);
    };
    this.time = this.times[isAnimated ? step - 1 : step];
    // Long transitions are mostly heartbeats, so they play faster.
    this.player.speed = Math.max(1, (this.times[step] - this.time) / 300e3);
    this.player.play(this.times[step], arrived);
  }

  /** @param {number} time */
  showTime(time) {
    const { run, step, isPlaying, times } = this;
    const state = stateAt(run, run.momentAt(time));
    this.time = time;
    this.ring.draw(run, state);
    this.logs.draw(run, state);
    this.captions.forEach((caption, place) => set(caption, { "aria-current": place === step && "step" }));
    render(this.transport, [step, isPlaying], () => [
      iconButton("back", words.back, () => this.go(step - 1)),
      isPlaying
        ? iconButton("pause", words.pause, () => this.go(step))
        : iconButton("play", words.play, () => this.go((step + 1) % times.length, true)),
      iconButton("forward", words.forward, () => this.go(step + 1)),
      html("div", { class: "progress" }, ...times.map((_, place) =>
        button("", () => this.go(place), { "aria-label": `${words.step} ${place + 1}`, "data-reached": place <= step }))),
      `${step + 1}/${times.length}`,
    ]);
  }
}

// A page on file:// cannot fetch, so a recording is a script. The print page runs this file once per chapter.
for (const placeholder of /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll(".animation:not(:has(script, figure))"))) {
  const src = placeholder.dataset.src ?? "";
  const name = src.replace(/^.*\/|\.js$/g, "");
  placeholder.append(html("script", { src, load: () => new Figure(placeholder, Reflect.get(globalThis, "RECORDINGS")[name]) }));
}
