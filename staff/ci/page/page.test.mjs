// Tests of the `cargo lab view` page, on runs that caught bugs. `staff/ci/page/run` generates the pages.
import assert from "node:assert/strict";
import { readFileSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { gunzipSync, gzipSync } from "node:zlib";
import { after, before, test } from "node:test";

import { causalChain, causalCone } from "../../../tools/lab/src/picture/page/model/causality.js";
import { KIND, WHAT } from "../../../tools/lab/src/picture/page/model/file.js";
import { Run } from "../../../tools/lab/src/picture/page/model/run.js";
import { axeSource, launch, open as openPage, settled } from "./browser.mjs";

const folder = `${process.env.PAGES}/`;
const files = readdirSync(folder).filter((name) => name.endsWith(".html")).map((name) => folder + name);
const named = (part) => files.find((file) => file.includes(part)) ?? assert.fail(`no page of ${part} in ${folder}`);

/** A run with enough events to walk through. */
const LONG = "K04-3b-retry_after_snapshot";

/** A run with groups, in which a frozen shard accepts a write. */
const MOVE = "V03-4b-under_load";

/** Most tests concern the diagram. */
const open = (browser, file, options) => openPage(browser, file, { hash: "#view=diagram", ...options });

/** Opens a page that has another trace in place of its own. */
function openTrace(trace, options) {
  const file = `${folder}edited.htm`;
  const packed = gzipSync(JSON.stringify(trace)).toString("base64");
  writeFileSync(file, readFileSync(`${folder}passed/lock-herd.html`, "utf8").replace(/(?<=id="trace">)[^<]*/, packed));
  return openPage(browser, file, options);
}

const readTrace = (path) => JSON.parse(gunzipSync(readFileSync(path)));
const embeddedTrace = (file) => JSON.parse(gunzipSync(Buffer.from(readFileSync(file, "utf8").match(/id="trace">([^<]*)</)[1], "base64")));

let browser;
before(async () => { browser = await launch(); });
after(() => browser.close());

test("there are pages for at least seven bugs, and each is small", () => {
  const bugs = new Set(files.map((file) => file.slice(folder.length).split("-")[0]));
  assert.ok(bugs.size >= 7, [...bugs].join(", "));
  for (const file of files) assert.ok(statSync(file).size < 1_000_000, file);
});

test("every page opens without network requests, console output, or too many shapes", async () => {
  for (const file of files) {
    const { tab, noise } = await open(browser, file);
    assert.deepEqual(noise, [], file);
    const drawn = await tab.evaluate(() => [page.diagram.lanes.drawn, document.querySelectorAll("*").length, page.run.length]);
    assert.ok(drawn[2] > 0 && drawn[0] > 0 && drawn[0] < 5_000 && drawn[1] < 1_500, `${file}: ${drawn}`);
    await tab.context().close();
  }
});

test("a page opens on the report's code, and one click shows the failure and the events that led to it", async () => {
  for (const file of files) {
    const { tab } = await open(browser, file);
    const { cursor, focus } = await tab.evaluate(() => ({ cursor: page.selection.cursor, focus: page.run.steps.focus }));
    assert.deepEqual(cursor.kind === "step" ? cursor : null, focus && { kind: "step", ...focus }, file);
    await tab.click("#failure");
    const seen = await tab.evaluate(() => {
      const { run, view } = page;
      const place = view.scale.places[page.selection.event];
      const proof = run.file.operations.filter((one) => one.is_proof);
      return { verdict: run.verdict.at_us === page.time, isShown: place >= view.from && place <= view.to, steps: document.querySelectorAll("#story li").length, proof: proof.length, listed: document.querySelectorAll("#story [data-proof]").length };
    });
    assert.ok(seen.verdict && seen.isShown && seen.steps > 0, `${file}: ${JSON.stringify(seen)}`);
    assert.equal(seen.listed, seen.proof, "an illegal history lists its proof");
    await tab.context().close();
  }
});

test("a single Raft cluster opens as a cluster, and any other run as a diagram", async () => {
  for (const [file, view] of [[named(LONG), "cluster"], [named(MOVE), "diagram"], [named("history"), "diagram"], [`${folder}passed/lock-herd.html`, "diagram"]]) {
    const { tab, noise } = await openPage(browser, file);
    assert.deepEqual([await tab.isVisible(`#${view}`), noise], [true, []], file);
    await tab.context().close();
  }
});

test("a page has the location of a write, but no source text", async () => {
  const { tab } = await openPage(browser, named("P02-2c-votes_survive"));
  await tab.getByTitle("current_term").first().click();
  assert.match(await tab.innerText("#source"), /\.rs:\d+[^]*contains no source code/);
  await tab.context().close();
});

test("a panic in a function that is not traced is shown above its traced callers", async () => {
  const trace = embeddedTrace(named("P02-2c-votes_survive"));
  const source = { location: "labraft/src/helper.rs:7", function: null, alternatives: [], is_borrow: false };
  trace.report.sections.push({ kind: "stack", title: "", rows: [{ detail: { level: "top", columns: [], text: "", source } }] });
  const last = trace.steps.activations.findLastIndex(({ steps }) => steps.length > 0);
  trace.steps.focus = [last, 0];
  const { tab } = await openTrace(trace);
  assert.match(await tab.innerText("#source mark"), /^helper\.rs:7\s+panicked here$/);
  assert.equal(await tab.innerText("#stack [aria-current] b"), "(not traced)");
  await tab.locator("#stack li button").nth(1).click();
  assert.equal(await tab.innerText("#source .location"), trace.execution.lines[trace.steps.activations[last].steps[0][0]]);
  await tab.context().close();
});

test("the log grid appears only in a run that has log entries", async () => {
  for (const [path, hasLogs] of [["staff/released/executed-lines.trace", false], ["staff/released/variables.trace", true]]) {
    const { tab } = await openTrace(readTrace(path));
    assert.equal(await tab.isVisible("#logs"), hasLogs, path);
    await tab.context().close();
  }
});

test("logs that were not watched are marked as inferred", async () => {
  const { variables, ...trace } = readTrace("staff/released/variables.trace");
  assert.ok(variables);
  const { tab } = await openTrace(trace);
  assert.equal(await tab.innerText("#logsInferred"), "Inferred from messages and saves");
  await tab.context().close();
});

test("terms of four and five digits fit their log cells", async () => {
  for (const term of [1152, 88888]) {
    const trace = readTrace("handouts/runs/old-entry-counted.trace");
    trace.changes.logs = trace.changes.logs.map((change) => change.replace(/ \d+/g, ` ${term}`));
    const { tab } = await openTrace(trace);
    const overflows = await tab.locator("#logs .entry b", { hasText: String(term) }).evaluateAll((all) => all.map((label) => {
      const text = document.createRange();
      text.selectNodeContents(label);
      return text.getBoundingClientRect().width - label.parentElement.clientWidth;
    }));
    assert.ok(overflows.length > 0 && overflows.every((pixels) => pixels <= 0), `${term}: ${overflows}`);
    await tab.context().close();
  }
});

test("printed output is never selected in place of the failure", async () => {
  const NOTE = 18;
  for (const endsChain of [true, false]) {
    const trace = readTrace("staff/released/executed-lines.trace");
    const { events, verdict } = trace;
    const [violation, printed] = [verdict.chain.at(-1), events.at.length];
    assert.equal(violation, printed - 1);
    const note = { at: 0, node: events.node[violation], kind: NOTE, other: 0, name: 0, text: 1, link: 0, cause: 0, first: 0, count: 0 };
    for (const [column, value] of Object.entries(note)) events[column].push(value);
    trace.texts.push("got a vote");
    verdict.chain = endsChain ? [printed] : [];
    const { tab } = await openTrace(trace);
    assert.deepEqual(await tab.evaluate(() => [page.selection.event, page.run.textOf(page.run.length - 1)]), [violation, "got a vote"]);
    await tab.context().close();
  }
});

test("a trace without values still steps through its statements", async () => {
  const { tab, noise } = await openTrace(readTrace("staff/released/executed-lines.trace"));
  assert.ok(await tab.isHidden("#source"));
  await tab.getByRole("button", { name: "voted_for", exact: true }).click();
  assert.equal(await tab.innerText("#source .location"), "labraft/src/raft/election.rs:97");
  assert.match(await tab.innerText("#source"), /only the statements/);
  await tab.keyboard.press(",");
  assert.notEqual(await tab.innerText("#source .location"), "labraft/src/raft/election.rs:97");
  await tab.keyboard.press(".");
  assert.deepEqual([await tab.innerText("#source .location"), await tab.isVisible("#stack"), noise], ["labraft/src/raft/election.rs:97", false, []]);
  await tab.context().close();
});

test("a long run that passed opens on a readable number of messages", async () => {
  for (const width of [390, 1280]) {
    const { tab } = await open(browser, `${folder}passed/minority-waits.html`, { width });
    const [shown, all] = await tab.evaluate(() => [page.diagram.lanes.shapes.filter(({ event }) => page.run.ends.includes(event)).length, page.run.ends.length]);
    assert.ok(shown >= 5 && shown <= 40 && all > 200, `${shown} of ${all}`);
    await tab.context().close();
  }
});

test("only a run with Raft servers has Raft's controls", async () => {
  for (const [run, isRaft] of [["minority-waits", true], ["lock-herd", false]]) {
    const { tab } = await open(browser, `${folder}passed/${run}.html`);
    await tab.click("#filters summary");
    for (const control of ["[name=votes]", "#index", "#views"]) assert.equal(await tab.isVisible(control), isRaft, `${run}: ${control}`);
    await tab.context().close();
  }
});

test("an event's causal past and future follow the messages", () => {
  for (const file of files) {
    const run = new Run(embeddedTrace(file));
    const last = Math.min(run.length, 1500);
    // A slow, naive implementation for comparison: follow one step at a time from the first event.
    const reaches = (from) => {
      const reached = new Set([from]);
      for (let event = from + 1; event < last; event++) {
        const isLater = [...reached].some((one) => run.node[one] === run.node[event]);
        const brings = run.kind[event] === KIND.RECEIVED && reached.has(run.sending[event]);
        if (isLater || brings) reached.add(event);
      }
      return reached;
    };
    const step = Math.max(Math.floor(run.length / 7), 1);
    for (const event of Array.from({ length: 7 }, (_, number) => number * step).filter((one) => one < last)) {
      const cone = causalCone(run, event);
      const future = reaches(event);
      for (let other = 0; other < last; other++) {
        if (other > event) assert.equal(cone[other] === 2, future.has(other), `${file}: future ${event} ${other}`);
        if (other < event) assert.equal(cone[other] === 1, causalChain(run, other, event) !== null, `${file}: past ${event} ${other}`);
      }
    }
  }
});

test("two events are before, after or concurrent", async () => {
  const { tab } = await open(browser, named(LONG));
  const relations = await tab.evaluate((KIND) => {
    const { run, view } = page;
    const relation = (event, second) => {
      page.dispatch({ type: "event", event });
      page.dispatch({ type: "event", event: second, isSecond: true });
      return view.relation;
    };
    const arrival = run.ends.find((end) => run.kind[end] === KIND.RECEIVED);
    const sent = run.sending[arrival];
    // Server starts are causally independent.
    const starts = [...Array(run.length).keys()].filter((event) => run.kind[event] === KIND.STARTED);
    return [relation(sent, arrival), relation(arrival, sent), relation(starts[0], starts[1])];
  }, KIND);
  assert.match(relations[0], /happened before the second.*through 1 messages/);
  assert.match(relations[1], /happened after/);
  assert.match(relations[2], /concurrent/);
  await tab.context().close();
});

test("following an index shows only the events of that entry", async () => {
  for (const part of ["S01", "K01-3a-same_request_twice"]) {
    const { tab } = await open(browser, named(part));
    const index = await tab.evaluate((applied) => page.run.first.find((first, event) => first > 0 && page.run.kind[event] === applied), KIND.APPLIED);
    await tab.keyboard.press("i");
    await tab.fill("#index", String(index));
    await tab.keyboard.press("Enter");
    await settled(tab);
    const life = await tab.evaluate(({ wanted, KIND, WHAT }) => {
      const { run, view } = page;
      const kinds = [...view.marked].map((event) => run.kind[event]);
      const strangers = [...view.marked].filter((event) => {
        const sent = run.sending[event];
        const isAbout = run.first[sent] <= wanted && wanted <= run.last[sent];
        const commits = run.changesOf(event).some((change) => change.what === WHAT.COMMIT);
        return !isAbout && !commits && ![KIND.CALLED, KIND.RETURNED].includes(run.kind[event]);
      });
      return { kinds: [...new Set(kinds)], strangers };
    }, { wanted: index, KIND, WHAT });
    assert.ok(life.kinds.includes(KIND.APPLIED), `${part}: entry ${index} is applied, ${JSON.stringify(life)}`);
    assert.deepEqual(life.strangers, []);
    await tab.context().close();
  }
});

test("the failure of an illegal history shows its witness, with the servers beneath", async () => {
  const { tab } = await open(browser, named("K01-3a-same_request_twice"));
  await tab.click("#failure");
  const seen = await tab.evaluate(() => {
    const { run, view, diagram: { lanes } } = page;
    const proof = run.file.operations.filter((one) => one.is_proof);
    const last = proof.at(-1);
    const client = run.node[last.called];
    return { chosen: page.selection.event === last.returned, above: lanes.lanes[client].top < lanes.lanes[1].top, marked: view.marked.has(last.called) || view.marked.has(last.returned), orders: run.file.orders.length };
  });
  assert.deepEqual({ ...seen, orders: seen.orders > 0 }, { chosen: true, above: true, marked: true, orders: true });
  await tab.context().close();
});

test("the cluster view shows the clients, the store, and the operations that cannot be ordered", async () => {
  const { tab } = await openPage(browser, named("K01-3a-same_request_twice"));
  assert.match(await tab.innerText("#variables"), /sessions/);
  await tab.click("#failure");
  const bars = (await tab.getAttribute(".timeline .proof", "d")).match(/M/g).length;
  assert.equal(bars, await tab.evaluate(() => page.run.proof.length));
  await tab.locator(".client[data-proof]").last().click();
  assert.match(await tab.locator("#operations [data-proof]").first().innerText(), /get|append/);
  await tab.context().close();
});

test("the events of a failure name their request, and an operation opens its client's code", async () => {
  const { tab } = await openPage(browser, named("K01-3a-same_request_twice"));
  assert.match(await tab.innerText("#story"), /Events of Append\(.*> S\d {1,2}applies it/s);
  await tab.locator("#story [data-proof] button").last().click();
  assert.match(await tab.innerText("#source .location"), /client\.rs:\d+$/);
  await tab.context().close();
});

test("a map shows the key that the selected event names, however long ago it was written", async () => {
  const trace = readTrace("staff/released/order.trace");
  const { tab } = await openTrace(trace);
  const keys = await tab.evaluate(() => {
    const [server] = page.state.servers;
    const sessions = server.variables.find(({ name }) => name.endsWith("sessions"));
    const [[own, value]] = sessions.elements;
    const later = ["a", "b", "c", "d"].map((key, place) => [key, { ...value, write: value.write + place + 1 }]);
    const row = page.inspector.row({ ...sessions, elements: new Map([[own, value], ...later]) }, [], 0, page.inspector.mentioned());
    return [own, ...[...row.querySelectorAll(".value small")].map((key) => key.textContent.trim())];
  });
  assert.deepEqual(keys.slice(1), [keys[0], "c", "d"]);
  await tab.context().close();
});

test("a history from a file shows operations, an order with its values, and the verdict", async () => {
  const { tab } = await open(browser, named("history"));
  const text = () => tab.evaluate(() => document.getElementById("details").textContent);
  assert.match(await tab.textContent("#verdict"), /NOT linearizable/);
  assert.match(await text(), /prove the history is not linearizable/);
  await tab.evaluate(() => page.dispatch({ type: "event", event: page.run.file.operations[0].called }));
  await settled(tab);
  assert.match(await text(), /Position 2 of 3 in the longest partial linearization. The value was "b;" before and "b;a;" after/);
  await tab.context().close();
});

test("a failure in a migration opens on its shard's history, with room for every step", async () => {
  for (const part of [MOVE, "released-groups"]) {
    const { tab } = await open(browser, named(part));
    const seen = () => tab.evaluate(() => {
      const { run, view, diagram: { lanes } } = page;
      const places = [lanes.names, ...run.file.shard_story.moments_us.map((time) => lanes.xOfTime(time)), lanes.width];
      const messages = lanes.shapes.filter((shape) => shape.colour).map((shape) => run.sending[shape.event]);
      return {
        hasRoom: places.slice(1).every((x, place) => x - places[place] > 10),
        isFollowed: page.selection.shard === run.file.shard_story.shard,
        isAlone: messages.length > 0 && messages.every((sent) => run.shardStory.messages.has(sent)),
      };
    });
    const story = { hasRoom: true, isFollowed: true, isAlone: true };
    assert.deepEqual(await seen(), story, part);
    await tab.uncheck("#storyOnly");
    await settled(tab);
    assert.equal((await seen()).isAlone, false, part);
    await tab.click("#failure");
    await settled(tab);
    assert.deepEqual(await seen(), story, part);
    await tab.context().close();
  }
});

test("a migration appears in the cards of both groups, even if they are scripted", async () => {
  const { tab } = await open(browser, named("released-groups"));
  const [from, to] = await tab.locator(".group dl").allTextContents();
  assert.deepEqual([from, to], ["serving0123567frozen4", "awaiting4567downY0Y1Y2"]);
  await tab.click("#shard5Y");
  assert.equal(await tab.evaluate(() => page.selection.shard), 5);
  await tab.context().close();
});

test("a group expands into its servers, with their own names and log", async () => {
  const { tab, noise } = await open(browser, named(MOVE));
  const servers = (of) => of.evaluate(() => page.run.names.filter((_, node) => page.run.isServer(node) && page.diagram.lanes.lanes[node].height > 0));
  assert.deepEqual(await servers(tab), []);
  await tab.press("#groupY", "Enter");
  await settled(tab);
  assert.deepEqual(await servers(tab), ["Y0", "Y1", "Y2"]);
  assert.equal(await tab.evaluate(() => document.activeElement.id), "groupY");
  assert.match(await tab.textContent("#logs"), /voted for Y\d/);
  assert.deepEqual(await tab.evaluate(() => page.run.file.texts.filter((text) => /(from|for) S\d/.test(text))), []);
  await tab.locator("#logs button.entry").first().click();
  assert.deepEqual(await tab.evaluate(() => [...new Set([...page.view.marked].map((event) => page.run.names[page.run.node[event]][0]))]), ["Y"]);
  await tab.waitForFunction(() => location.hash.includes("unfold=Y"));
  const again = await open(browser, named(MOVE), { hash: await tab.evaluate(() => location.hash) });
  assert.deepEqual(await servers(again.tab), ["Y0", "Y1", "Y2"]);
  await tab.click("#lanes", { position: { x: 20, y: await tab.evaluate(() => page.diagram.lanes.laneOf("Y").middle) } });
  assert.deepEqual(await servers(tab), []);
  assert.deepEqual([...noise, ...again.noise], []);
  for (const one of [tab, again.tab]) await one.context().close();
});

test("every shortcut works as documented", async () => {
  const { tab } = await open(browser, named(LONG));
  const state = () => tab.evaluate(() => ({ event: page.selection.event, from: page.view.from, to: page.view.to, focus: document.activeElement.id, help: document.getElementById("help").matches(":popover-open"), kind: page.run.kind[page.selection.event], changes: page.run.changesOf(page.selection.event).length }));
  const press = async (key) => {
    const old = await state();
    await tab.keyboard.press(key);
    await settled(tab);
    return [old, await state()];
  };
  const moves = { ArrowLeft: -1, ArrowRight: 1, "Shift+ArrowLeft": -1, "Shift+ArrowRight": 1, "Control+ArrowLeft": -1, "Control+ArrowRight": 1, p: -1, n: 1, c: -1, e: 1 };
  await tab.evaluate(() => page.dispatch({ type: "event", event: page.run.ends[Math.floor(page.run.ends.length / 2)] }));
  for (const [key, direction] of Object.entries(moves)) {
    const [old, now] = await press(key);
    assert.equal(Math.sign(now.event - old.event), direction, key);
    if (key.startsWith("Shift")) assert.ok([2, 3].includes(now.kind), `${key} steps by message`);
    if (key.startsWith("Control")) assert.ok(now.changes > 0, `${key} steps by state change`);
  }
  for (let times = 0; times < 3; times++) await press("+");
  const width = ({ from, to }) => to - from;
  const zooms = [
    ["+", (old, now) => width(now) < width(old)],
    ["[", (old, now) => now.from < old.from],
    ["]", (old, now) => now.from > old.from],
    ["-", (old, now) => width(now) > width(old)],
    ["*", (old, now) => width(now) > width(old)],
  ];
  for (const [key, isRight] of zooms) assert.ok(isRight(...(await press(key))), key);
  const failure = await tab.evaluate(() => page.run.file.verdict.chain.at(-1));
  assert.equal((await press("x"))[1].event, failure);
  for (const [key, id] of Object.entries({ i: "index", "/": "search", l: "events" })) {
    assert.equal((await press(key))[1].focus, id, key);
    await press("Escape");
    await tab.evaluate(() => document.activeElement.blur());
  }
  await press("f");
  assert.equal(await tab.evaluate(() => document.activeElement.name), "votes");
  await tab.evaluate(() => document.activeElement.blur());
  assert.equal((await press("?"))[1].help, true);
  assert.equal((await press("Escape"))[1].help, false);
  // Users of dictation or switch access can disable single-key shortcuts.
  await tab.evaluate(() => { document.getElementById("singleKeys").checked = false; });
  const [old, now] = await press("n");
  assert.equal(now.event, old.event);
  await tab.context().close();
});

test("the event list works with a keyboard and a screen reader", async () => {
  const { tab } = await open(browser, named(LONG));
  await tab.keyboard.press("l");
  await tab.keyboard.press("ArrowUp");
  await settled(tab);
  const heard = await tab.evaluate(() => {
    const list = document.getElementById("events");
    const row = document.getElementById(list.getAttribute("aria-activedescendant"));
    return { selected: row.getAttribute("aria-selected"), event: row.id === `event${page.selection.event}`, size: Number(row.getAttribute("aria-setsize")) === page.run.length };
  });
  assert.deepEqual(heard, { selected: "true", event: true, size: true });
  await tab.context().close();
});

test("the URL restores the view, with a question", async () => {
  const { tab } = await open(browser, named(LONG));
  await tab.evaluate(() => page.dispatch({ type: "event", event: 300 }));
  await tab.waitForFunction(() => location.hash.includes("e=300"));
  const hash = await tab.evaluate(() => location.hash);
  const view = () => ({ event: page.selection.event, from: Math.round(page.view.from / 10) });
  const before = await tab.evaluate(view);
  const again = await open(browser, named(LONG), { hash: `${hash}&ask=Which+servers+may+vote+for+S1%3F` });
  assert.deepEqual(await again.tab.evaluate(view), before);
  assert.equal(await again.tab.textContent("#question"), "Which servers may vote for S1?");
  const chinese = await open(browser, named(LONG), { hash: "#lang=zh-CN" });
  assert.equal(await chinese.tab.evaluate(() => document.documentElement.lang), "zh-CN");
  assert.equal(await chinese.tab.textContent("#failure"), "转到失败处");
  for (const { context } of [tab, again.tab, chinese.tab].map((one) => ({ context: one.context() }))) await context.close();
});

test("strings from a student's code are rendered as plain text", async () => {
  const file = embeddedTrace(named("P02-2c-votes_survive"));
  const evil = '</script><script>document.title="evil"</script><img src=x onerror="document.title=\'evil\'"> {script}';
  file.texts = file.texts.map((text) => `${evil}${text}`);
  file.names[1] = evil;
  file.run.test = evil;
  Object.assign(file.verdict, { summary: evil, report: evil, rule: evil });
  file.report = JSON.parse(JSON.stringify(file.report), (key, value) => (["text", "title", "what", "test"].includes(key) ? evil : value));
  file.steps.texts = file.steps.texts.map(() => evil);
  const { tab, noise } = await openTrace(file, { hash: "#view=diagram" });
  await tab.evaluate(() => page.dispatch({ type: "event", event: 5 }));
  await settled(tab);
  assert.deepEqual(noise, []);
  assert.equal(await tab.locator("img").count(), 0);
  assert.ok((await tab.title()).startsWith("</script>"), "it is the title's text");
  assert.ok((await tab.textContent("#report")).startsWith(`FAIL ${evil}`));
  await tab.context().close();
});

test("axe-core finds nothing, light and dark, wide and narrow", async () => {
  for (const [part, scheme, width] of [["P02-2c-votes_survive", "light", 1440], ["K01-3a-same_request_twice", "dark", 1440], ["S01", "light", 400], ["history", "dark", 800], [MOVE, "dark", 1440], ["released-groups", "light", 400]]) {
    const { tab } = await open(browser, named(part), { scheme, width });
    // The page allows only its own scripts, so inject this one from outside.
    await tab.evaluate(axeSource);
    const found = await tab.evaluate(() => axe.run({ runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"] }));
    assert.deepEqual(found.violations.map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`), [], `${part}, ${scheme}, ${width}`);
    const overflow = await tab.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    assert.ok(overflow <= 0, `the page is ${overflow} pixels too wide at ${width}`);
    await tab.context().close();
  }
});
