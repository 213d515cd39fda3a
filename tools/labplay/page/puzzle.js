// For `cargo lab quiz`: the change to the code, the hints, and what a scenario has achieved.
import { button, byId, html, render, withCode } from "../../lab/src/picture/page/dom.js";
import { say } from "../../lab/src/picture/page/words.js";
import { request } from "./session.js";
import { playWords } from "./words.js";
/** @import { Outcome } from "../../lab/src/picture/page/model/file.js" */
/** @import { ScenarioSession } from "./scenario_session.js" */
/** @import { Notice, Quiz } from "./session.js" */

/**
 * @typedef {{result: "other_stage" | "lasting_cuts" | "unbroken" | "no_action" | "known_run"}
 *   | {result: "own_bug", file: string, report: string}
 *   | {result: "solved", rule: string, actions: number, rules: number}} Attempt See `attempt.rs` in `labquiz`.
 */

const SIGNS = { kept: " ", removed: "-", added: "+" };
/** The number of hints in words. The last step is the known run itself. */
const HINTS = 2;
const { quiz: quizWords } = playWords;

export class PuzzlePanel {
  /** The number of hints that are shown. */
  hints = 0;
  /** @type {Attempt | null} `null` until the run fails or finishes. */
  attempt = null;
  text = html("div", { class: "stack" });

  /**
   * @param {ScenarioSession} session
   * @param {Quiz} quiz
   */
  constructor(session, quiz) {
    this.session = session;
    this.quiz = quiz;
    const { diff } = quiz.change;
    const lines = diff.map(({ kind, number, text }) => html("span", { "data-kind": kind }, `${SIGNS[kind]}${String(number ?? "").padStart(4)}  ${text}\n`));
    const code = html("pre", { tabindex: 0, role: "group", "aria-label": quizWords.change }, ...lines);
    byId("notices").prepend(html("div", { id: "puzzle", class: "notice" }, this.text, code));
    this.draw();
    // One line of context is above the change.
    const first = lines[Math.max(diff.findIndex(({ kind }) => kind !== "kept") - 1, 0)];
    code.scrollTop = first.offsetTop - lines[0].offsetTop;
  }

  /**
   * Has a run judged. Only a run that is shown counts, not one that was prefetched.
   * @param {string} text
   * @param {Outcome} outcome
   */
  async judge(text, { failure, actions }) {
    this.attempt = null;
    if (this.quiz.puzzle && (failure || actions.some(({ verb, at_us }) => verb === "finish" && at_us !== null))) this.attempt = JSON.parse(await request("attempt", { body: text }));
  }

  /** @returns {Notice[]} */
  notices() {
    const { attempt, quiz: { puzzle } } = this;
    if (!attempt || !puzzle) return [];
    if (attempt.result === "own_bug") return [{ tone: "error", title: quizWords.ownBug, text: say(quizWords.saved, attempt), output: attempt.report }];
    if (attempt.result !== "solved") return [{ tone: "warning", title: quizWords.notSolved, text: say(quizWords.reasons[attempt.result], puzzle) }];
    const link = { label: quizWords.openKnown, click: () => this.openKnownRun() };
    return [{ tone: "success", title: quizWords.solved, text: say(quizWords.broken, { ...attempt, known: puzzle.actions }), link }];
  }

  openKnownRun() {
    this.session.enqueue(() => this.session.edit(this.quiz.puzzle?.scenario ?? "", 0));
  }

  draw() {
    const { session, hints, quiz: { number, change, puzzle } } = this;
    const nextHint = () => {
      this.hints++;
      this.draw();
    };
    render(this.text, [hints, session.canAct], () => {
      const title = html("b", {}, say(puzzle ? quizWords.puzzle : quizWords.question, { number }));
      const about = html("p", {}, title, ...withCode(say(quizWords.changed, change)), puzzle ? quizWords.task : "");
      if (!puzzle) return [about];
      const shown = [say(quizWords.ruleHint, puzzle), say(quizWords.actionsHint, { ...puzzle, verbs: puzzle.verbs.join(", ") })].slice(0, hints);
      return [about, ...shown.map((hint) => html("p", { class: "hint" }, hint)), html("div", { class: "row" },
        hints < HINTS ? button(quizWords.hint, nextHint) : button(quizWords.openKnown, () => this.openKnownRun()),
        button(quizWords.finish, () => session.act(() => "finish"), { disabled: !session.canAct }),
        html("small", {}, quizWords.aboutFinish))];
    });
  }
}
