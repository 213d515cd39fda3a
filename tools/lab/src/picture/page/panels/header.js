// The header, which says which run this is and whether it is up to date, and the banner with its verdict.
import { byId, html, render, set, withCode } from "../dom.js";
import { say, words } from "../words.js";
import { isAboutWaiting, reportElements } from "./report.js";
/** @import { Run } from "../model/run.js" */
/** @import { Page } from "../page.js" */

/**
 * @typedef {object} Status What `cargo lab play` knows about the run on the page.
 * @property {string} [scenario] The name of its file.
 * @property {boolean} isStale True if the run is not of the latest build.
 * @property {string} code The options that select the code; empty for the student's.
 * @property {"running" | "building" | "broken" | "recorded" | "disconnected" | "expired"} state
 */

/**
 * @param {Run | undefined} run
 * @param {Status} [status]
 */
export function drawHeader(run, status) {
  const about = run?.file.run;
  const title = status?.scenario ?? (about ? say(about.counts_lines ? words.history : words.title, about) : "");
  if (render(byId("title"), title, () => [title]) && title) document.title = `${title} – raftlab`;
  // A pass says nothing about code that has changed since.
  const isCurrent = !status || (!status.isStale && (status.state === "running" || status.state === "recorded"));
  byId("passed").hidden = !run || Boolean(run.verdict) || !isCurrent;
  render(set(byId("build"), { hidden: !status, "data-state": status?.state ?? false }), status?.state, () =>
    (status ? [say(words.states[status.state], { code: status.code || words.yourCode })] : []));
  // Only tests can be rerun, not histories or the book's examples.
  byId("replay").hidden = !about || about.counts_lines || !about.test.includes("::");
  if (about) render(byId("command"), about, () => [`cargo lab play ${about.test} --seed ${about.seed}${about.options}`]);
}

/** @param {Page} page */
export function drawVerdict({ run, view, revision }) {
  const { verdict, file } = run;
  const heading = () => (verdict ? [html("b", {}, say(words.failed, { ...verdict, time: view.timeInWords(verdict.at_us) })), verdict.summary] : []);
  if (!render(byId("verdict"), revision, heading)) return;
  byId("banner").hidden = !verdict;
  byId("reportedCode").hidden = !run.hasEarlierCode;
  byId("report").replaceChildren(...reportElements(file));
  for (const control of document.querySelectorAll("[data-raft]")) control.toggleAttribute("hidden", run.servers === 0);
  if (isAboutWaiting(file)) set(byId("threads"), { open: true });

  /** @param {string} kind */
  const section = (kind) => file.report?.sections.find((one) => one.kind === kind);
  const expected = section("expected")?.title ?? "";
  set(byId("expected"), { hidden: !expected, title: expected }).replaceChildren(html("b", {}, words.expected), ...withCode(expected));
  const steps = section("steps")?.rows.flatMap(({ step }) => step ?? []) ?? [];
  byId("testSteps").hidden = steps.length === 0;
  const list = byId("stepList");
  list.replaceChildren(...steps.map(({ number, text }) => html("li", {}, html("small", {}, `${number} `), text)));
  // The last steps led to the failure.
  list.scrollTop = list.scrollHeight;
}
