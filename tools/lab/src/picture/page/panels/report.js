// Shows a failure report from its sections, which `labtrace/src/report/mod.rs` defines. The browser wraps the text.
import { html } from "../dom.js";
import { baseName } from "../model/execution.js";
/** @import { TraceFile } from "../model/file.js" */

/**
 * @typedef {{secs: number, nanos: number}} Duration
 * @typedef {{location: string, function: string | null, alternatives: string[], is_borrow: boolean}} ReportSource
 * @typedef {Record<"name" | "term" | "role" | "vote" | "commit" | "applied", string> & {log: Record<string, string>}} ServerRow
 *
 * @typedef {object} ReportRow It has exactly one of these properties.
 * @property {{indent: number, text: string}} [sentence]
 * @property {string} [preformatted]
 * @property {{number: number, text: string}} [step]
 * @property {{index: number | null, line: {at: Duration, who: string, what: string, end: string, is_marked: boolean}}} [event]
 * @property {{text: string, source: ReportSource | null}} [change]
 * @property {{level: string, columns: string[], text: string, source: ReportSource | null}} [detail]
 * @property {string[][]} [table]
 * @property {{file: string, statement: {start: number}, call: string | null}} [excerpt]
 * @property {{log_title: string | null, rows: ServerRow[]}} [servers]
 *
 * @typedef {object} FailureReport
 * @property {{test: string, seed: number, at: Duration, class: string} | null} heading
 * @property {{kind: string, title: string, rows: ReportRow[]}[]} sections
 */

/** The most log entries that the table of servers shows. */
const REPORT_ENTRIES_MAX = 24;

/** @param {Duration} time */
const reportTime = (time) => (time.secs + time.nanos / 1e9).toFixed(6);

/** @param {ReportSource} source */
function sourceLabel(source) {
  const name = source.function ? `${source.function}, ` : "";
  const others = source.alternatives.map(baseName);
  return `${source.is_borrow ? "via " : ""}${name}${[source.location, ...others].join(" or ")}`;
}

/**
 * True if the report's first evidence is what threads wait for.
 * @param {TraceFile} file
 */
export function isAboutWaiting({ report }) {
  const first = report?.sections.find(({ kind }) => !["observed", "checked", "expected", "steps"].includes(kind));
  return first?.kind === "threads" || first?.kind === "wake_up";
}

/** @type {(level: string, cells: string[], text: string, source?: ReportSource | null) => HTMLElement} */
const reportLine = (level, cells, text, source) =>
  html("div", { class: `line ${level}` }, ...cells.map((cell) => html("span", {}, cell)), html("p", {}, text), source ? html("small", {}, sourceLabel(source)) : "");

/** @param {string[][]} rows */
const reportTable = (rows) => html("table", {}, ...rows.map((cells) => html("tr", {}, ...cells.map((cell) => html("td", {}, cell)))));

/** @param {NonNullable<ReportRow["servers"]>} servers */
function serverCells({ log_title: title, rows }) {
  const indexes = [...new Set(rows.flatMap((row) => Object.keys(row.log)))].sort((a, b) => Number(a) - Number(b)).slice(-REPORT_ENTRIES_MAX);
  const cells = [
    ["", "term", "role", "vote", "commit", "applied", title ?? "", ...indexes],
    ...rows.map((row) => [row.name, row.term, row.role, row.vote, row.commit, row.applied, "", ...indexes.map((index) => row.log[index] ?? "")]),
  ];
  return title ? cells : cells.map((row) => row.slice(0, 4));
}

/** @type {(row: ReportRow, rows: ReportRow[]) => HTMLElement} */
function reportRow({ sentence, preformatted, step, event, change, detail, table, servers, excerpt }, rows) {
  if (sentence) return reportLine(sentence.indent > 0 ? "continuation" : "top", [], sentence.text);
  if (step) return reportLine("top", [String(step.number)], step.text);
  if (change) return reportLine("nested", [], change.text, change.source);
  if (detail) return reportLine(detail.level, detail.columns, detail.text, detail.source);
  // The source pane shows the lines.
  if (excerpt) return reportLine("top", [], [excerpt.call, `up to ${excerpt.file}:${excerpt.statement.start}`].filter(Boolean).join(", "));
  if (table) return reportTable(table);
  if (servers) return reportTable(serverCells(servers));
  if (!event) return html("pre", {}, preformatted || " ");
  const { at, who, what, end, is_marked: isMarked } = event.line;
  const width = Math.max(...rows.map((row) => row.event?.line.who.length ?? 0));
  return reportLine("top", [`${isMarked ? ">" : " "} ${reportTime(at)}`, who.padEnd(width)], what + end);
}

/**
 * The elements of a run's report. An older trace has only its text.
 * @param {TraceFile} file
 * @returns {HTMLElement[]}
 */
export function reportElements({ report, verdict }) {
  if (!report?.heading) return [html("pre", {}, verdict?.report ?? "")];
  const { test, seed, at, class: kind } = report.heading;
  const sections = report.sections.map((section) => html("section", {},
    section.kind === "observed" ? "" : html("div", { class: "line title" }, html("b", {}, section.kind), html("p", {}, section.title)),
    ...section.rows.map((row) => reportRow(row, section.rows))));
  return [html("b", {}, `FAIL ${test}  seed ${seed}  t=${reportTime(at)}s  (${kind})`), ...sections];
}
