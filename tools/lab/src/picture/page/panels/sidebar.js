// The verdict, and the tabs beside the inspector: the events behind a failure, the messages in flight, and all events.
"use strict";

/** The most messages that are listed. */
const LISTED_MAX = 100;

class Sidebar {
  /** @type {"story" | "messages" | "events"} */
  tab = "messages";

  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.list = new EventList(page);
    set(byId("failure"), { click: () => page.goToFailure() });
    set(byId("reportedCode"), { click: () => page.goToReportedCode() });
    set(byId("copy"), { click: async () => {
      await navigator.clipboard.writeText(byId("command").innerText);
      byId("copy").textContent = words.copied;
    } });
  }

  /** @param {Sidebar["tab"]} tab */
  open(tab) {
    this.tab = tab;
    this.page.draw();
  }

  /** Fills in the parts that change only with the run. */
  describeRun() {
    const { run: { verdict, scenario, servers, file: { run: about } }, view } = this.page;
    if (!scenario) {
      byId("title").textContent = say(about.counts_lines ? words.history : words.title, about);
      document.title = `${byId("title").textContent} – raftlab`;
    }
    byId("banner").hidden = !verdict;
    byId("reportedCode").hidden = !this.page.hasEarlierCode;
    byId("passed").hidden = Boolean(verdict ?? scenario);
    byId("verdict").replaceChildren(...(verdict ? [html("b", {}, say(words.failed, { ...verdict, time: view.timeInWords(verdict.at_us) })), verdict.summary] : []));
    this.describeExpectation();
    byId("report").replaceChildren(...reportElements(this.page.run.file));
    const causes = this.page.run.file.diagnosis?.causes ?? [];
    byId("causes").replaceChildren(causes.length > 0 ? html("h2", {}, words.usualCauses) : "", ...causes.map((cause) => html("p", {}, ...withCode(cause))));
    byId("command").textContent = `cargo lab play ${about.test} --seed ${about.seed}${about.options}`;
    // Only tests can be rerun, not histories or the book's examples.
    byId("replay").hidden = about.counts_lines || !about.test.includes("::");
    for (const control of document.querySelectorAll("[data-raft]")) control.toggleAttribute("hidden", servers === 0);
  }

  /** Adds what the test expected, and its steps, to the verdict. */
  describeExpectation() {
    /** @param {string} kind */
    const section = (kind) => this.page.run.file.report?.sections.find((one) => one.kind === kind);
    const expected = section("expected")?.title ?? "";
    set(byId("expected"), { hidden: !expected, title: expected }).replaceChildren(html("b", {}, words.expected), expected);
    const steps = section("steps")?.rows.flatMap(({ step }) => step ?? []) ?? [];
    byId("testSteps").hidden = steps.length === 0;
    const list = byId("stepList");
    list.replaceChildren(...steps.map(({ number, text }) => html("li", {}, html("small", {}, `${number} `), text)));
    // The last steps led to the failure.
    list.scrollTop = list.scrollHeight;
  }

  draw() {
    const { page } = this;
    const { run, view } = page;
    const tabs = /** @type {const} */ (["story", "messages", "events"]).filter((tab) => tab !== "story" || run.verdict);
    if (!tabs.includes(this.tab)) this.tab = tabs[0];
    render(byId("tabs"), [tabs, this.tab], () => tabs.map((tab) => button(words[tab], () => this.open(tab), { "aria-pressed": String(tab === this.tab) })));
    byId("side").dataset.tab = this.tab;
    render(byId("details"), [page.revision, view.event, view.second], () => details(page));
    if (this.tab === "story") this.drawStory();
    else if (this.tab === "messages") this.drawMessages();
    else this.list.draw();
  }

  drawStory() {
    const { page } = this;
    const { run, view } = page;
    const { told, rule } = /** @type {Verdict} */ (run.verdict);
    const operations = run.proof.map(({ called, returned, number, text }) => {
      const end = returned === null ? "" : say(words.returned, { time: view.timeInWords(run.at[returned]) });
      return { event: called, text: `${run.names[run.node[called]]}  #${number} ${text}${end}`, number: 0 };
    });
    const steps = [...operations, ...told.map(([event, text], place) => ({ event, text, number: place + 1 }))];
    const list = byId("story");
    const isNew = render(list, [page.revision, view.event, page.source.isOpen], () => [
      rule && html("li", { class: "hint" }, say(words.rule, { rule })),
      ...steps.sort((one, other) => one.event - other.event).map(({ event, text, number }) =>
        html("li", { "data-proof": !number, "aria-current": event === view.event && "true" },
          html("button", { type: "button", class: "item", click: () => page.choose(event) },
            view.shardStory && number ? html("b", { class: "number" }, String(number)) : "",
            html("small", {}, run.file.run.counts_lines ? view.timeInWords(run.at[event]) : seconds(run.at[event])),
            html("span", {}, ...(view.shardStory && number ? withCode(text) : [text]))))),
    ]);
    if (isNew) scrollToItem(list, list.querySelector("[aria-current]") ?? (page.source.isAtFailure ? list.lastElementChild : null));
  }

  drawMessages() {
    const { page } = this;
    const { run, player: { moment }, sent } = page;
    const all = run.network.at(moment).map((message) => /** @type {const} */ ({ ...message, status: statusOf(message, moment.time) }));
    // A paused server's backlog can be long, so it comes last.
    all.sort((one, other) => Number(one.status === "waiting") - Number(other.status === "waiting"));
    const rows = all.filter(({ event }, place) => place < LISTED_MAX || event === sent);
    const list = byId("messages");
    const isNew = render(list, [page.revision, rows, all.length, sent], () => [
      ...rows.map(({ event, from, to, kind, isReply, status }) => {
        const summary = html("button", { type: "button", class: "item", click: () => page.selectMessage(event) },
          html("i", { class: isReply ? "dot reply" : "dot", "--colour": messageColour(kind) }),
          html("b", {}, `${run.names[from]} → ${run.names[to]} `), run.labelOf(event), html("small", {}, status === "moving" ? "" : words[status]));
        if (event !== sent) return html("li", {}, summary);
        const source = run.variables.locations.get(event) ? button(words.source, () => page.showSource({ event }), { class: "link" }) : "";
        return html("li", { "aria-current": "true" }, summary, html("code", {}, run.textOf(event)),
          html("div", { class: "row" }, ...(page.host.messageActions?.(event, status) ?? []), source));
      }),
      all.length === 0 ? html("li", { class: "hint" }, words.noMessages) : "",
      all.length > rows.length ? html("li", { class: "hint" }, say(words.more, { count: all.length - rows.length })) : "",
    ]);
    if (isNew) scrollToItem(list, list.querySelector("[aria-current]"));
  }
}
