// The selected node: its watched variables, and a server's inferred state or a client's operations. In a sharded run, the
// groups follow.
import { termColour } from "../cluster/ring.js";
import { button, byId, html, render, scrollToItem, set, withCode } from "../dom.js";
import { KIND, WHAT } from "../model/file.js";
import { callsOf, positionOf } from "../model/selection.js";
import { say, seconds, words } from "../words.js";
import { valueInWords } from "./details.js";
/** @import { Server } from "../model/cluster.js" */
/** @import { Value, Variable } from "../model/variables.js" */
/** @import { Page } from "../page.js" */

/** A collection shows this many elements until it is expanded, and this many more with each click. */
const ELEMENTS = { short: 7, long: 3, more: 50 };

/** The fields of Figure 2 come first, in this order. The others follow as declared, and those that never change come last. */
const LEADING_FIELDS = ["Role", "Term", "Vote", "Commit", "Applied", "Next", "Match", "Timer", "Log"];

/** @param {Variable} variable */
const shortName = ({ name }) => name.replace(/^persistent\./, "");

/** @param {Variable} variable */
function rankOf({ meaning, isConstant }) {
  const rank = LEADING_FIELDS.indexOf(meaning ?? "") + 1 || LEADING_FIELDS.length + 1;
  return isConstant ? rank + LEADING_FIELDS.length + 1 : rank;
}

/** The number of a server's latest events that are listed, and their kinds. */
const RECENT = { count: 60, kinds: [KIND.SAVED, KIND.TOOK, KIND.APPLIED, KIND.STARTED, KIND.CRASHED, KIND.FAULT, KIND.NOTE] };

export class Inspector {
  /** @type {Record<string, number>} The additional elements that are shown, by field. */
  expanded = {};

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    set(byId("output"), { toggle: () => page.render() });
    set(byId("threads"), { toggle: () => page.render() });
  }

  draw() {
    const { page } = this;
    const { node, run, state: { servers } } = page;
    const server = servers.find((one) => one.node === node);
    const nodes = [...servers.map((one) => one.node), ...run.clients.nodes];
    const others = run.groups.filter(({ first }) => first !== servers[0].node);
    this.drawGroups();
    render(byId("nodes"), [nodes, node, run.names], () => [
      ...nodes.map((one, place) =>
        button(run.names[one], () => page.dispatch({ type: "node", node: one }), { "aria-pressed": String(one === node), "aria-keyshortcuts": place })),
      ...others.map((group) =>
        button(group.letter, () => page.dispatch({ type: "node", node: group.first }), { "aria-pressed": "false", title: say(words.group, group) })),
    ]);
    byId("inferred").hidden = !server;
    byId("scripted").hidden = !server?.isScripted;
    const [from, to] = run.variables.gap;
    const isInGap = server !== undefined && run.variables.isInGap(page.time);
    render(set(byId("gap"), { hidden: !isInGap }), [from, to], () => [say(words.variablesGap, { from: seconds(from), to: seconds(to) })]);
    set(byId("variables"), { "data-stale": run.cluster.faultOf(node, page.state.moment) === "crashed" });
    this.drawVariables(server?.variables ?? run.variables.of(node, page.state.moment, run.cluster.startOf(node, page.state.moment)));
    if (server) this.drawInferred(server, servers);
    this.drawOperations(node);
    if (byId("output").hasAttribute("open")) this.drawOutput(node);
    if (set(byId("threads"), { hidden: !page.run.execution.data }).hasAttribute("open")) this.drawThreads(node);
  }

  /** @param {number} node */
  drawThreads(node) {
    const { page } = this;
    const activation = page.run.steps.activations[positionOf(page.selection)?.activation ?? -1];
    const waits = page.run.execution.waitsAt(node, page.time, activation?.node === node ? activation.thread : undefined);
    const isPartial = page.time < (page.run.execution.data?.waits.from_us ?? 0);
    /** @type {(label: string, location: string | null) => HTMLElement} */
    const link = (label, location) => (location ? button(label, () => page.dispatch({ type: "line", location }), { class: "link", title: location }) : html("span", {}, label));
    render(byId("waits"), [page.revision, waits, isPartial], () => [
      ...waits.map(({ thread, kind, line, since, count, isNext, holder, waker, spawned_at }) => html("li", { class: "origin" },
        html("b", {}, count > 1 ? `${thread} × ${count}` : thread),
        link(say(isNext ? words.runningThen : words.since, { wait: Reflect.get(words.waits, kind), time: seconds(since) }), line),
        holder ? link(say(words.heldBy, { thread: holder[0] }), holder[1]) : "",
        waker ? link(say(words.wokenBy, { thread: waker[0] }), waker[1]) : "",
        spawned_at ? link(words.spawned, spawned_at) : "")),
      isPartial || waits.length === 0 ? html("li", { class: "hint" }, isPartial ? words.earlyWaits : words.noWaits) : "",
    ]);
  }

  /** @param {number} node */
  drawOperations(node) {
    const { page } = this;
    const operations = page.run.clients.history(node, page.state.moment, RECENT.count).reverse();
    // The calls of a lock or a controller are not recorded as operations.
    const isRecorded = page.run.clients.operations[node].length > 0;
    render(byId("history"), [isRecorded, operations], () => !isRecorded ? [] : [
      html("div", { class: "row heading" }, html("h2", {}, words.operations)),
      html("ol", { id: "operations", class: "list" }, ...operations.map(({ number, text, event, isPending, isCutShort, isProof }) =>
        html("li", { "data-proof": isProof }, html("button", { type: "button", class: "item", click: () => page.dispatch({ type: "event", event }) },
          html("small", {}, `#${number}`), html("code", {}, text), isPending || isCutShort ? html("small", {}, isPending ? words.waiting : words.cutShort) : "")))),
      operations.length === 0 ? html("p", { class: "hint" }, words.noOperations) : "",
    ]);
  }

  /** @param {Variable[]} current */
  drawVariables(current) {
    const { page } = this;
    const starting = this.startingVariables(current);
    const variables = [...current, ...starting];
    const latest = Math.max(...current.map((variable) => variable.latest));
    const list = byId("variables");
    const mentioned = this.mentioned();
    const { shard } = page.selection;
    /** @param {Variable} variable The shard that is followed comes first. */
    const rank = (variable) => (variable.name.includes(`[${shard}]`) ? 0 : rankOf(variable));
    const isNew = render(list, [page.revision, page.node, latest, starting.length, [...mentioned], page.selection.write, shard, this.expanded], () =>
      // The service starts after its Raft, and is what its author wants to see first.
      [...new Set(variables.map(({ owner }) => owner))].reverse().flatMap((owner) => [
        html("div", { class: "row heading" }, html("h2", {}, owner), html("small", {}, starting.some((one) => one.owner === owner) ? words.onceCreated : words.clickValue)),
        html("dl", {}, ...variables.filter((one) => one.owner === owner).sort((one, other) => rank(one) - rank(other))
          .map((one) => this.row(one, variables, latest, mentioned))),
      ]));
    if (isNew) scrollToItem(byId("state"), list.querySelector("[aria-current]"));
  }

  /**
   * The first values of a state that the open code is still building, as a service does when it restores a snapshot.
   * @param {Variable[]} current
   */
  startingVariables(current) {
    const { run, node, selection, state: { moment } } = this.page;
    const { variables } = run;
    const creation = variables.creations.find((write) => write >= moment.writes && variables.columns.node[write] === node);
    if (!positionOf(selection) || creation === undefined) return [];
    if (run.cluster.startOf(node, variables.momentOf(creation)) !== run.cluster.startOf(node, moment)) return [];
    return variables.of(node, variables.momentOf(creation), run.cluster.startOf(node, moment)).filter(({ owner }) => current.every((one) => one.owner !== owner));
  }

  /** The words in the selected event, and in the arguments of the calls that are shown. They may be keys of a map. */
  mentioned() {
    const { run, selection } = this.page;
    const texts = callsOf(run, selection).flatMap((call) => call.arguments.map(({ text }) => text));
    if (selection.event !== null) texts.push(run.textOf(selection.event));
    return new Set(texts.join(" ").match(/"(?:[^"\\]|\\.)*"|[\w./]+/g));
  }

  /**
   * @param {Variable} variable
   * @param {Variable[]} all
   * @param {number} latest The server's last write.
   * @param {Set<string>} mentioned
   */
  row(variable, all, latest, mentioned) {
    const { page } = this;
    const { name, elements } = variable;
    /** @param {number} write */
    const isLatest = (write) => page.run.variables.areSimultaneous(write, latest);
    /** @type {(value: Value, label: string, key?: string) => HTMLElement} */
    const chip = ({ text, write }, label, key = "") => html("button", {
      type: "button", class: "value", title: label, "data-changed": isLatest(write), "aria-current": write === page.selection.write && "true",
      click: () => page.dispatch({ type: "write", write }),
    }, key && html("small", {}, `${key} `), text);

    const isSet = [...elements.values()].every(({ text }) => text === "");
    const isShort = variable.text === "[]" && elements.size <= ELEMENTS.short && [...elements.values()].every(({ text }) => text.length < 7);
    const limit = (isShort || isSet ? ELEMENTS.short : ELEMENTS.long) + (this.expanded[name] ?? 0);
    /** @param {string} key */
    const isMentioned = (key) => Number(variable.text === "{}" && variable.meaning !== "Log" && mentioned.has(key));
    const ranked = [...elements].sort(([oneKey, one], [otherKey, other]) => isMentioned(otherKey) - isMentioned(oneKey) || other.write - one.write);
    const shown = new Set(ranked.slice(0, limit).map(([key]) => key));
    const chips = [...elements].filter(([key]) => shown.has(key)).map(([key, value]) =>
      chip(isSet ? { ...value, text: key } : value, `${name}[${key}]`, isShort || isSet || value.text.startsWith(`${key}@`) ? "" : key));
    if (elements.size === 0) chips.push(chip({ text: variable.text, write: variable.latest }, name));
    if (elements.size > limit) {
      chips.unshift(button(say(words.more, { count: elements.size - limit }),
        () => page.adjust(() => (this.expanded[name] = (this.expanded[name] ?? 0) + ELEMENTS.more)), { class: "link" }));
    }
    const leaf = shortName(variable);
    // The name leads to the last write of any kind, which for a truncated log has no element to click.
    return html("div", { class: elements.size > 0 && !isShort ? "long" : "", "data-changed": isLatest(variable.latest) },
      html("dt", {}, button(all.some((other) => other.name === leaf) ? name : leaf, () => page.dispatch({ type: "write", write: variable.latest }))),
      html("dd", {}, ...chips));
  }

  /**
   * Lists the parts of the state that are not watched.
   * @param {Server} server
   * @param {Server[]} servers
   */
  drawInferred({ node, status, term, vote, commit, applied, isCutFrom }, servers) {
    const { run, selection: { event, mode } } = this.page;
    const changes = event === null ? [] : run.changesOf(event).filter(({ server }) => server === node);
    const rows = [[WHAT.ROLE, 0], [WHAT.TERM, term], [WHAT.VOTE, vote], [WHAT.COMMIT, commit], [WHAT.APPLIED, applied]]
      .filter(([what]) => !run.variables.isExact(node, what))
      .map(([what, value]) => ({
        name: words.what[what],
        text: what === WHAT.ROLE ? words[status] : valueInWords(run, node, what, value),
        isChanged: changes.some((change) => change.what === what),
      }));
    const cut = mode === "diagram" ? servers.filter(({ id }) => isCutFrom[id]).map(({ name }) => name).join(", ") : "";
    const advice = Reflect.get(words.watching, run.variables.watching) ?? "";
    render(byId("inferred"), [rows, cut, advice], () => [
      ...(rows.length === 0 ? [] : [
        html("div", { class: "row heading" }, html("h2", {}, words.inferred)),
        html("dl", {}, ...rows.map(({ name, text, isChanged }) =>
          html("div", { "data-changed": isChanged }, html("dt", {}, name), html("dd", {}, html("span", { class: "value", "data-changed": isChanged }, text))))),
      ]),
      cut && html("p", { class: "hint" }, say(words.cutOff, { servers: cut })),
      advice && html("p", { class: "hint" }, ...withCode(advice)),
    ]);
  }

  /** @param {number} node */
  drawOutput(node) {
    const { run, state, revision } = this.page;
    /** @type {number[]} */
    const events = [];
    for (let { event } = state.moment; event >= 0 && events.length < RECENT.count; event--) {
      if (run.node[event] === node && RECENT.kinds.includes(run.kind[event])) events.unshift(event);
    }
    const list = byId("recent");
    const items = () => events.map((event) => html("li", {}, html("small", {}, seconds(run.at[event])), html("code", {}, run.textOf(event))));
    if (render(list, [revision, events], items)) list.scrollTop = list.scrollHeight;
  }

  drawGroups() {
    const { page } = this;
    const { run, view, state, selection: { shard, mode } } = page;
    // The cards let a keyboard do what clicks in the diagram do.
    const cards = (mode === "diagram" ? state.groups : []).map(({ group, servers, ...shards }) => {
      /** @param {string} wanted */
      const named = (wanted) => servers.filter(({ status }) => status === wanted).map(({ node }) => run.names[node]);
      const fields = Object.entries({ ...shards, leader: named("leader"), down: named("crashed") }).filter(([, values]) => values.length > 0);
      return { group, isUnfolded: view.unfolded.has(group), fields };
    });
    render(byId("groups"), [page.revision, cards, shard], () => cards.map(({ group, isUnfolded, fields }, place) => {
      /** @param {string | number} value */
      const item = (value) => (typeof value === "string" ? html("span", {}, value) : button(String(value), () => page.dispatch({ type: "shard", shard: value }), {
        id: `shard${value}${group.letter}`, "aria-label": say(words.shard, { shard: value }), "aria-pressed": String(value === shard),
      }));
      return html("div", { class: "group", "--term": termColour(place + 1) },
        button(say(words.group, group), () => page.fold(group), { id: `group${group.letter}`, "aria-expanded": String(isUnfolded) }),
        html("dl", {}, ...fields.map(([name, values]) => html("div", {}, html("dt", {}, Reflect.get(words, name)), html("dd", {}, ...values.map(item))))));
    }));
  }
}
