// The tabs beside the inspector: the events behind a failure, the messages in flight, and all events.
import { messageColour } from "../cluster/ring.js";
import { button, byId, html, render, scrollToItem, set, withCode } from "../dom.js";
import { statusOf } from "../model/network.js";
import { showsFailure } from "../model/selection.js";
import { say, seconds, words } from "../words.js";
import { details } from "./details.js";
import { EventList } from "./events.js";
/** @import { Verdict } from "../model/file.js" */
/** @import { Page } from "../page.js" */

/** The most messages that are listed. */
const LISTED_MAX = 100;

export class Sidebar {
  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.list = new EventList(page);
    set(byId("failure"), { click: () => page.dispatch({ type: "failure" }) });
    set(byId("reportedCode"), { click: () => page.dispatch({ type: "failure", opensCode: true }) });
    set(byId("copy"), { click: async () => {
      await navigator.clipboard.writeText(byId("command").innerText);
      byId("copy").textContent = words.copied;
    } });
  }

  draw() {
    const { page } = this;
    const { run, selection: { tab, event, second } } = page;
    const tabs = /** @type {const} */ (["story", "messages", "events"]).filter((one) => one !== "story" || run.verdict);
    render(byId("tabs"), [tabs, tab], () => tabs.map((one) => button(words[one], () => page.dispatch({ type: "tab", tab: one }), { "aria-pressed": String(one === tab) })));
    byId("side").dataset.tab = tab;
    render(byId("details"), [page.revision, event, second], () => details(page));
    if (tab === "story") this.drawStory();
    else if (tab === "messages") this.drawMessages();
    else this.list.draw();
  }

  drawStory() {
    const { page } = this;
    const { run, view, selection } = page;
    const { told, rule } = /** @type {Verdict} */ (run.verdict);
    const operations = run.proof.map(({ called, returned, number, text }) => {
      const end = returned === null ? "" : say(words.returned, { time: view.timeInWords(run.at[returned]) });
      return { event: called, text: `${run.names[run.node[called]]}  #${number} ${text}${end}`, number: 0 };
    });
    // The rows of a request's life call it "it", and only the title names it.
    const section = run.file.report?.sections.find(({ kind }) => kind === "events");
    const marked = section?.rows.find(({ event }) => event?.line.is_marked)?.event?.index;
    const steps = [...operations, ...told.map(([event, text], place) => ({ event, text: event === marked ? `> ${text}` : text, number: place + 1 }))];
    const list = byId("story");
    const isNew = render(list, [page.revision, selection.event, selection.code !== null], () => [
      rule && html("li", { class: "hint" }, say(words.rule, { rule })),
      section ? html("li", { class: "hint" }, say(words.eventsOf, { subject: section.title })) : "",
      ...steps.sort((one, other) => one.event - other.event).map(({ event, text, number }) =>
        html("li", { "data-proof": !number, "aria-current": event === selection.event && "true" },
          html("button", { type: "button", class: "item", click: () => page.dispatch({ type: "event", event }) },
            run.shardStory && number ? html("b", { class: "number" }, String(number)) : "",
            html("small", {}, run.file.run.counts_lines ? view.timeInWords(run.at[event]) : seconds(run.at[event])),
            html("span", {}, ...(run.shardStory && number ? withCode(text) : [text]))))),
    ]);
    if (isNew) scrollToItem(list, list.querySelector("[aria-current]") ?? (showsFailure(run, selection) ? list.lastElementChild : null));
  }

  drawMessages() {
    const { page } = this;
    const { run, state, time, sent } = page;
    const all = state.messages.map((message) => /** @type {const} */ ({ ...message, status: statusOf(message, time) }));
    // A paused server's backlog can be long, so it comes last.
    all.sort((one, other) => Number(one.status === "waiting") - Number(other.status === "waiting"));
    const rows = all.filter(({ event }, place) => place < LISTED_MAX || event === sent);
    const list = byId("messages");
    const isNew = render(list, [page.revision, rows, all.length, sent], () => [
      ...rows.map(({ event, from, to, kind, isReply, status }) => {
        const summary = html("button", { type: "button", class: "item", click: () => page.dispatch({ type: "message", event }) },
          html("i", { class: isReply ? "dot reply" : "dot", "--colour": messageColour(kind) }),
          html("b", {}, `${run.names[from]} → ${run.names[to]} `),
          // Lab 4's replies look alike.
          isReply && to > run.servers && run.groups.length > 0 ? `${run.nameOf(event)}: ` : "", run.labelOf(event), html("small", {}, status === "moving" ? "" : words[status]));
        if (event !== sent) return html("li", {}, summary);
        const source = run.variables.locations.get(event) ? button(words.source, () => page.dispatch({ type: "codeOfEvent", event }), { class: "link" }) : "";
        return html("li", { "aria-current": "true" }, summary, html("code", {}, run.textOf(event)),
          html("div", { class: "row" }, ...(page.host.messageActions?.(event, status, rows.filter((one) => one.event === event && ["moving", "held"].includes(one.status)).length > 1) ?? []), source));
      }),
      all.length === 0 ? html("li", { class: "hint" }, words.noMessages) : "",
      all.length > rows.length ? html("li", { class: "hint" }, say(words.more, { count: all.length - rows.length })) : "",
    ]);
    if (isNew) scrollToItem(list, list.querySelector("[aria-current]"));
  }
}
