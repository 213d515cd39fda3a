// Tests of the `cargo lab play` page, driven only by mouse and keyboard. `LAB` is the staff's `cargo lab`.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { after, afterEach, before, test } from "node:test";

import { axeSource, launch } from "./browser.mjs";

const LAB = process.env.LAB ?? assert.fail("LAB is not set");
const [REFERENCE, C01] = [["--solution"], ["--bug", "C01"]];
const SERVERS = ["S0", "S1", "S2"];

/** @type {import("playwright-core").Browser} */
let browser;
/** @type {import("playwright-core").Page} */
let tab;
/** @type {Map<string[], string>} */
const urls = new Map();
/** @type {import("node:child_process").ChildProcess[]} */
const hosts = [];
/** @type {string[]} */
const noise = [];

before(async () => {
  browser = await launch();
  for (const code of [REFERENCE, C01]) {
    const host = spawn(LAB, ["play", ...code, "--servers", "3", "--no-open"], { stdio: ["ignore", "pipe", "inherit"], detached: true });
    hosts.push(host);
    const [line] = await Promise.race([once(createInterface(host.stdout), "line"), once(host, "exit")]);
    urls.set(code, String(line).match(/http:\S+/)?.[0] ?? assert.fail(`no URL, but ${line}`));
  }
});

afterEach(async () => {
  await tab.context().close();
  assert.deepEqual(noise.splice(0), []);
});

after(async () => {
  await browser.close();
  // Like Ctrl-C, this signals the process group.
  for (const { pid, exitCode } of hosts) if (pid && exitCode === null) process.kill(-pid, "SIGINT");
});

/** With reduced motion, the page opens paused. */
async function open(code = REFERENCE) {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, reducedMotion: "reduce" });
  context.on("console", (message) => noise.push(message.text()));
  context.on("weberror", (error) => noise.push(error.error().message));
  tab = await context.newPage();
  await tab.goto(urls.get(code) ?? "");
  await idle();
}

const idle = () => tab.locator("main[aria-busy=false]").waitFor();
const leaders = () => tab.locator(".server.leader .name").allTextContents();
const actions = () => tab.locator("#actions code").allTextContents();
const verdict = () => tab.locator("#verdict").innerText();

/** @param {string} server */
const log = (server) =>
  tab.locator(`#logs tr:has(th b:text-is("${server}")) [title]`).evaluateAll((all) => all.map((one) => one.getAttribute("title")).join("; "));

/** @param {string[]} names */
async function click(...names) {
  for (const name of names) {
    await tab.getByRole("button", { name, exact: true }).click();
    await idle();
  }
}

/** @param {string[]} keys */
async function press(...keys) {
  for (const key of keys) {
    await tab.keyboard.press(key);
    await idle();
  }
}

/** @param {() => Promise<unknown>} condition */
async function stepUntil(condition, step = () => click("Next step")) {
  for (let steps = 0; !(await condition()); steps++) {
    assert.ok(steps < 100, `never true: ${condition}`);
    await step();
  }
}

/** Steps until a server other than `old` is leader, and selects it. */
async function nextLeader(old = "") {
  const find = async () => (await leaders()).find((name) => name !== old) ?? "";
  await stepUntil(find);
  const leader = await find();
  await tab.locator(".server", { hasText: leader }).click();
  return leader;
}

/** @param {string} lines */
async function load(lines) {
  const [chooser] = await Promise.all([tab.waitForEvent("filechooser"), click("Open")]);
  const file = { name: "test.scenario", mimeType: "text/plain", buffer: Buffer.from(`raftlab scenario 1\n${lines}\n`) };
  await Promise.all([tab.waitForResponse("**/run"), chooser.setFiles(file)]);
  await idle();
}

/** Leaves two isolated leaders, each with its own entry 1. */
async function diverge() {
  const first = await nextLeader();
  await click(`Isolate ${first}`, "Submit");
  const second = await nextLeader(first);
  await click(`Isolate ${second}`, "Submit");
  return [first, second, ...SERVERS.filter((name) => name !== first && name !== second)];
}

test("after the leader crashes, another is elected", async () => {
  await open();
  const first = await nextLeader();
  await click(`Crash ${first}`);
  assert.deepEqual(await leaders(), []);
  const second = await nextLeader(first);
  await click(first, `Restart ${first}`);
  assert.deepEqual(await leaders(), [second]);
  assert.equal(await tab.locator(".server.follower").count(), 2);
});

test("an isolated leader's entry is replaced after healing", async () => {
  await open();
  const first = await nextLeader();
  await click(`Isolate ${first}`, "Submit");
  await nextLeader(first);
  assert.equal(await log(first), "a, term 1, stored");
  await click("Submit", "Heal all");
  await stepUntil(async () => /^b, term \d, applied$/.test(await log(first)));
});

test("acting in the past starts a branch, and undo returns", async () => {
  await open();
  const first = await nextLeader();
  await click(`Crash ${first}`);
  const original = await verdict();
  await tab.getByRole("slider").click({ position: { x: 15, y: 10 } });
  await click(`Pause ${first}`);
  assert.deepEqual(await actions(), [`pause ${first}`]);
  assert.notEqual(await verdict(), original);
  await click("Undo");
  assert.deepEqual([await actions(), await verdict()], [[`crash ${first}`], original]);
  await click("Redo");
  assert.equal(await tab.locator(".server.paused .name").textContent(), first);
  await click(`Remove pause ${first}`);
  assert.deepEqual(await actions(), []);
});

for (const code of [C01, REFERENCE]) {
  test(`Figure 8 with ${code.join(" ")} has the same verdict and hash on the page and with --check`, async () => {
    await open(code);
    const [first, second, third] = await diverge();
    await click(first, `Heal the link to ${third}`);
    await stepUntil(() => log(third));
    if (code === C01) {
      await click("Play");
      assert.match(await tab.locator("#problems pre").innerText(), /\(safety\)[^]*Figure\s+8/);
      assert.equal(await log(first), "a, term 1, applied");
      assert.ok(await tab.getByLabel("Command").isHidden());
    } else {
      await click("Next step", `Crash ${first}`, "Heal all");
      await stepUntil(async () => (await log(third)) === (await log(second)));
      assert.match(await log(third), /^b,/);
    }
    assert.match(await verdict(), code === C01 ? /^Fails/ : /^No violation/);
    const [download] = await Promise.all([tab.waitForEvent("download"), click("Save")]);
    const check = spawnSync(LAB, ["play", await download.path(), "--check", ...code], { encoding: "utf8" });
    assert.equal(check.status, code === C01 ? 1 : 0, check.stderr);
    assert.equal(check.stdout.match(/hash +(\w{16})/)?.[1], (await verdict()).slice(-16));
  });
}

test("a request can be inspected, held and delivered, and its reply dropped", async () => {
  await open();
  await nextLeader();
  await tab.getByRole("slider").click();
  await click("Submit");
  await tab.locator(".message", { hasText: '"a"' }).first().click();
  assert.match(await tab.locator("#messages code").innerText(), /^AppendEntries\(term 1/);
  await click("Hold");
  assert.match((await tab.locator(".message[data-status=held]").textContent()) ?? "", /"a"/);
  await click("Deliver");
  await tab.locator("#messages button", { hasText: "stored" }).click();
  await click("Drop");
  assert.match((await tab.locator(".message[data-status=lost]").textContent()) ?? "", /stored/);
});

test("messages wait for a paused server, and are lost when it crashes", async () => {
  await open();
  await click("Pause S0");
  await nextLeader();
  const waiting = tab.locator(".message[data-status=waiting]");
  assert.notEqual(await waiting.count(), 0);
  await click("S0", "Crash S0");
  assert.equal(await waiting.count(), 0);
});

test("clicking a link cuts it, and acting at the end extends the run", async () => {
  await open();
  await tab.getByRole("slider").press("End");
  await tab.locator(".link").first().click();
  await idle();
  assert.deepEqual(await actions(), ["cut S0 S1"]);
  assert.equal(await tab.locator(".link[data-cut]").count(), 1);
  assert.match(await verdict(), /^No violation in 15.000 s/);
});

test("the keyboard steps, acts and undoes, and keeps its focus", async () => {
  await open();
  await stepUntil(async () => (await leaders()).length, () => press("ArrowRight"));
  const [leader] = await leaders();
  await press(leader[1], "s", "i", "h", "p", "p", "c", "z");
  assert.deepEqual(await actions(), [`submit ${leader} "a"`, `isolate ${leader}`, "heal", `pause ${leader}`, `resume ${leader}`]);
  await stepUntil(() => tab.locator(":focus[aria-label^=Cut]").count(), () => press("Tab"));
  await press("Enter", "Enter");
  assert.match((await actions()).slice(-2).join(), /^cut (S\d S\d),heal \1$/);
});

test("markup in a command stays text, also in the diagram", async () => {
  await open();
  const [leader, command] = [await nextLeader(), "</script><img src=x>#"];
  await tab.getByLabel("Command").fill(command);
  await click("Submit");
  assert.deepEqual(await actions(), [`submit ${leader} "${command}"`]);
  assert.match(await log(leader), /^<\/script><img/);
  const [diagram] = await Promise.all([tab.context().waitForEvent("page"), click("Space-time diagram")]);
  await diagram.waitForFunction("window.page");
  for (const page of [tab, diagram]) assert.equal(await page.locator("img").count(), 0);
});

test("a scenario of the search shows its duplicate, its snapshot, and its actions in firing order", async () => {
  await open();
  const [submit, duplicate] = ['after 50ms of leadership submit leader "a"', "duplicate S1->S0 RequestVote 1"];
  await load(`snapshots 1\nat 0s ${submit}\nat 0.433s ${duplicate}\nat 1s heal\nat 2s deliver S1->S0 RequestVote 1`);
  assert.deepEqual((await actions()).slice(0, 2), [duplicate, submit]);
  /** @param {string} action */
  const heldAfter = async (action) => {
    await tab.locator("#actions .item", { hasText: action }).click();
    return tab.locator("#messages li", { hasText: "held" }).count();
  };
  assert.equal(await heldAfter("duplicate"), 1);
  assert.equal(await tab.locator("#messages li", { hasText: "S1 → S0" }).count(), 2);
  assert.deepEqual([await heldAfter("heal"), await heldAfter("deliver")], [1, 0]);
  assert.equal(await log("S0"), "in a snapshot, applied");
});

test("a missing message is marked, and a malformed file replaces nothing", async () => {
  await open();
  await load("at 1s drop S0->S1 RequestVote 99");
  assert.match(await tab.locator("#actions").innerText(), /Skipped: /);
  await load("at 1s explode S0");
  assert.match(await tab.locator("#malformed").innerText(), /^Line 2: .*explode/);
  assert.deepEqual(await actions(), ["drop S0->S1 RequestVote 99"]);
  await tab.getByLabel("Scenario text").fill("raftlab scenario 1\nservers 5");
  await click("Run");
  assert.equal(await tab.locator(".server").count(), 5);
});

test("the scenario survives compiler errors, and a new build runs it with the actions that it supports", async () => {
  await open();
  await click("Crash S0");
  await tab.route("**/build", (route) => route.fulfill({ json: { version: 1, errors: "expected Vec<u8>" } }));
  await tab.getByText("expected Vec<u8>").waitFor();
  const supports = { submit: false, restart: false, standard_messages: true };
  await tab.route("**/run", async (route) => route.fulfill({ json: { ...(await (await route.fetch()).json()), supports } }));
  await tab.route("**/build", (route) => route.fulfill({ json: { version: 99, errors: null } }));
  await tab.getByText("Commands need 2B").waitFor();
  assert.equal(await tab.getByRole("button", { name: /Submit|Restart/ }).count(), 0);
  assert.deepEqual([await actions(), await tab.locator("#problems").innerText()], [["crash S0"], ""]);
});

test("the page passes axe and fits a phone, in light and dark", async () => {
  await open();
  await diverge();
  await tab.evaluate(axeSource);
  for (const [width, colorScheme] of /** @type {const} */ ([[1440, "light"], [360, "dark"]])) {
    await tab.setViewportSize({ width, height: 900 });
    await tab.emulateMedia({ colorScheme });
    assert.deepEqual(await tab.evaluate("axe.run().then(({ violations }) => violations.map((one) => one.id + one.nodes[0].html))"), []);
    assert.equal(await tab.evaluate(() => document.documentElement.scrollWidth), width);
  }
});
