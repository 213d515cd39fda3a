// Draws the servers' logs as a table, with their commit indexes and the leader's view of each follower.
import { html, iconButton, render, set } from "../dom.js";
import { leaderOf } from "../model/cluster.js";
import { words } from "../words.js";
import { legendItem, roleOf, termColour } from "./ring.js";
/** @import { Server } from "../model/cluster.js" */
/** @import { Run } from "../model/run.js" */
/** @import { State } from "../model/state.js" */

/** The widths of the table's first column and of the others, as in `cluster.css`. */
const LOG_COLUMNS = { heading: 104, entry: 42 };

export class Logs {
  /** The number of indexes that fit. */
  columns = 5;
  /** @type {number | null} The last index shown, once the reader has paged back. */
  end = null;
  /** @type {Parameters<Logs["draw"]> | undefined} */
  drawn;
  table = html("table", { "aria-label": words.logs });
  legend = html("div", { class: "legend" });
  element = html("div", { class: "logs" }, this.table, this.legend);

  /** @param {(index: number) => void} [follow] Called when an entry is clicked. */
  constructor(follow) {
    this.follow = follow;
    new ResizeObserver(([{ contentRect }]) => {
      this.columns = Math.max(Math.floor((contentRect.width - LOG_COLUMNS.heading) / LOG_COLUMNS.entry), 3);
      requestAnimationFrame(() => this.turnTo(this.end));
    }).observe(this.element);
  }

  /** @param {number | null} end */
  turnTo(end) {
    this.end = end;
    if (this.drawn) this.draw(...this.drawn);
  }

  /**
   * @param {Run} run
   * @param {State} state
   * @param {{node: number, index: number}} [selected] An index of 0 shows the node's newest entries.
   */
  draw(run, state, selected) {
    const { servers, moment } = state;
    if (selected?.index !== this.drawn?.[2]?.index || selected?.node !== this.drawn?.[2]?.node) this.end = null;
    this.drawn = [run, state, selected];
    const leader = servers.find(({ node, status }) => node === selected?.node && status === "leader") ?? leaderOf(servers);
    // One more column has room for the next index.
    const length = Math.max(...servers.map(({ last, applied }) => Math.max(last, applied))) + 1;
    const own = servers.find(({ node, isScripted }) => node === selected?.node && !isScripted);
    const middle = selected?.index || (own?.last ?? length);
    const wanted = this.end ?? middle + (this.columns >> 1);
    const end = Math.max(Math.min(wanted, length), this.columns);
    const indexes = Array.from({ length: this.columns }, (_, place) => end - this.columns + 1 + place);
    const rows = servers.map((server) => ({
      name: server.name,
      status: server.status,
      role: roleOf(server),
      // A test's server has no log, so only the entries that it has sent are known.
      isKnown: !server.isScripted,
      vote: server.vote < 0 ? words.noVote : `${words.votedFor} ${run.peerName(server.node, server.vote)}`,
      cells: indexes.map((index) => ({
        entry: entryAt(run, server, index, run.cluster.commandAt(server, index, moment)),
        marks: {
          commit: index === server.commit,
          match: server !== leader && index === leader?.match[server.id],
          next: server !== leader && index === leader?.next[server.id],
        },
      })),
    }));
    render(this.table, [rows, end, length, selected?.index], () => [
      html("tr", {},
        html("th", { scope: "col" }, words.index, ...(length > this.columns ? this.pager(end, length) : [])),
        ...indexes.map((index) => html("th", { scope: "col", "data-selected": index === selected?.index }, String(index)))),
      ...rows.map(({ name, status, role, isKnown, vote, cells }) => html("tr", { class: status },
        html("th", { scope: "row" }, html("b", {}, name), ` ${role} `, html("small", {}, vote)),
        ...cells.map(({ entry, marks }) => html("td", {}, entry || isKnown ? this.entry(entry) : html("div", { class: "entry unknown" }, words.unknown),
          ...Object.entries(marks).map(([mark, isHere]) => (isHere ? html("i", { class: `mark ${mark}` }) : "")))))),
    ]);
    const hasIndexes = run.variables.has("Next");
    const hasVoters = run.cluster.configurations.size > 0;
    render(this.legend, [hasIndexes, hasVoters], () => [
      legendItem(words.stored, { class: "entry stored", "--term": termColour(1) }),
      legendItem(words.applied, { class: "entry applied", "--term": termColour(1) }),
      legendItem(words.commitIndex, { class: "mark commit" }),
      ...(hasIndexes ? [legendItem(words.matchIndex, { class: "mark match" }), legendItem(words.nextIndex, { class: "mark next" })] : []),
      words.entryKey,
      hasVoters ? html("span", {}, words.configurationKey) : "",
    ]);
  }

  /**
   * @param {number} end
   * @param {number} length
   */
  pager(end, length) {
    const later = end + this.columns;
    return [
      set(iconButton("left", words.earlierEntries, () => this.turnTo(end - this.columns)), { disabled: end <= this.columns }),
      set(iconButton("right", words.laterEntries, () => this.turnTo(later < length ? later : Infinity)), { disabled: end >= length }),
    ];
  }

  /** @param {ReturnType<typeof entryAt>} entry */
  entry(entry) {
    if (!entry) return html("div", { class: "entry" });
    const { index, term, command, voters, status, isCovered } = entry;
    const title = [command, isCovered ? words.inSnapshot : `${words.term} ${term || words.unknown}`, words[status]].filter(Boolean).join(", ");
    const attributes = { class: `entry ${status}`, "--term": termColour(term), "data-voters": voters !== undefined, title };
    const label = isCovered ? "s" : String(term || words.unknown);
    const parts = [html("b", { "--digits": label.length }, label), html("span", { "--digits": voters?.length ?? false }, voters ? voters.join("") : command)];
    if (!this.follow) return html("div", { ...attributes, role: "img" }, ...parts);
    return html("button", { ...attributes, type: "button", click: () => this.follow?.(index) }, ...parts);
  }
}

/**
 * @param {Run} run
 * @param {Server} server
 * @param {number} index
 * @param {string} command
 */
function entryAt({ cluster }, { node, log, covered, applied, last }, index, command) {
  if (index > last) return null;
  /** @type {"applied" | "stored"} */
  const status = index <= applied ? "applied" : "stored";
  const term = log[index - covered - 1] ?? 0;
  return { index, term, command, voters: cluster.configurations.get(cluster.keyOf(node, index, term)), status, isCovered: index <= covered };
}
