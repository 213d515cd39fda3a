// Draws a sharded store at one moment: each shard's group and status, the attempts in doubt, and the clients and controllers.
import { button, byId, html, render } from "../dom.js";
import { say, words } from "../words.js";
import { callInWords, termColour } from "./ring.js";
/** @import { Page } from "../page.js" */

const SHARDS = [0, 1, 2, 3, 4, 5, 6, 7];

const STATUSES = /** @type {const} */ (["serves", "hasFrozen", "waitsFor"]);

/** @param {Page} page */
export function drawShards(page) {
  const { run, node, revision, state: { groups, attempts, doubts, clients } } = page;
  const locked = new Set(attempts.flatMap(({ locks }) => locks.map(({ shard }) => shard)));
  /** @type {(one: number, status: string) => HTMLElement} */
  const chip = (one, status) => button(run.names[one], () => page.dispatch({ type: "node", node: one }),
    { class: "node", "data-status": status, "aria-pressed": String(one === node), title: Reflect.get(words, status) ?? false });
  /** @type {(shard: number, letter: string, status: typeof STATUSES[number] | undefined) => HTMLElement} */
  const cell = (shard, letter, status) => {
    const own = doubts.filter((doubt) => doubt.shard === shard && doubt.group === letter);
    if (own.some(({ is_about_locks }) => !is_about_locks)) return html("td", { "data-status": "unknown" }, html("span", {}, words.unknownStatus));
    const lock = !status || status === "waitsFor" ? "" : locked.has(shard) ? words.locked : own.length > 0 ? words.unknownLocks : "";
    return html("td", { "data-status": status ?? false }, status ? html("span", {}, words[status]) : "", lock && html("b", {}, lock));
  };
  const hasLocks = Boolean(run.file.protocol?.attempts.length);

  render(byId("shards"), [revision, node, page.selection.code !== null, groups, attempts, doubts, clients], () => [
    html("table", {},
      html("tr", {}, html("td"), ...SHARDS.map((shard) => html("th", { scope: "col" }, page.selection.code ? String(shard) : say(words.shard, { shard })))),
      ...groups.map((group, place) => html("tr", { "--term": termColour(place + 1) },
        html("th", { scope: "row" }, say(words.group, group.group), html("div", {}, ...group.servers.map((one) => chip(one.node, one.status)))),
        ...SHARDS.map((shard) => cell(shard, group.group.letter, STATUSES.find((status) => group[status].includes(shard))))))),
    html("p", { class: "hint" }, run.file.protocol?.doubts ? words.fromRequests : words.fromReplies),
    hasLocks ? html("h2", {}, words.inDoubt) : "",
    html("ul", { id: "attempts" }, ...attempts.map(({ client, id, isCommit, locks }) => html("li", {},
      html("b", {}, say(words.attempt, { client: run.names[client], id })),
      html("span", { class: "badge" }, isCommit === undefined ? words.undecided : isCommit ? "Commit" : "Abort"),
      html("span", {}, locks.map(({ shard, keys }) => say(words.locks, { shard, keys: keys.map((key) => JSON.stringify(key)).join(" ") })).join(words.comma)))),
    hasLocks && attempts.length + doubts.length === 0 ? html("li", { class: "hint" }, words.noLocks) : ""),
    html("h2", {}, words.callers),
    html("ul", { id: "callers" }, ...clients.map(({ node: one, status, latest, lastStep }) => html("li", {},
      chip(one, status),
      html("div", {},
        status === "running" ? "" : html("b", { class: "bad" }, `${words[status]} `),
        latest ? html("code", {}, callInWords(latest)) : "",
        lastStep && html("small", {}, say(words.lastSent, { request: lastStep })))))),
  ]);
}
