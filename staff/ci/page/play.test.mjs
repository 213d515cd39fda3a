// Tests of scenarios in `cargo lab play`, driven only by mouse and keyboard.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";

import { LAB, actions, assertAccessible, click, idle, leaders, load, log, nextLeader, noise, play, press, stepUntil, tab, verdict } from "./play_driver.mjs";

const [REFERENCE, C01] = [["--solution"], ["--bug", "C01"]];
const SERVERS = ["S0", "S1", "S2"];

const open = (code = REFERENCE) => play([...code, "--servers", "3"]);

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
  assert.match(await tab.innerText("#problems"), /Later actions discarded: 1/);
  await click("Restore them");
  assert.deepEqual([await actions(), await verdict(), await tab.innerText("#problems")], [[`crash ${first}`], original, ""]);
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
      await tab.locator("#story [aria-current]").waitFor();
      await click("Report");
      assert.match(await tab.locator("#report").innerText(), /\(safety\)[^]*Figure\s+8/);
      await press("Escape");
      assert.equal(await log(first), "a, term 1, applied");
      assert.ok(await tab.getByLabel("Command", { exact: true }).isHidden());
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
  await press(leader[1], "Shift+S", "Shift+I", "Shift+H", "Shift+P", "Shift+P", "Shift+C", "z");
  assert.deepEqual(await actions(), [`submit ${leader} "a"`, `isolate ${leader}`, "heal", `pause ${leader}`, `resume ${leader}`]);
  await stepUntil(() => tab.locator(":focus[aria-label^=Cut]").count(), () => press("Tab"));
  await press("Enter", "Enter");
  assert.match((await actions()).slice(-2).join(), /^cut (S\d S\d),heal \1$/);
});

test("the key that goes to an event's cause crashes nothing", async () => {
  await open();
  await nextLeader();
  await press("Shift+ArrowLeft");
  const effect = await tab.evaluate("page.selection.event");
  await press("c");
  assert.deepEqual([await actions(), await tab.evaluate("page.selection.event")], [[], await tab.evaluate(`page.run.cause[${effect}]`)]);
});

test("Save waits for the action that is running", async () => {
  await open();
  /** @type {(value?: unknown) => void} */
  let release = () => {};
  const isSaving = new Promise((resolve) => (release = resolve));
  await tab.route("**/run", (route) => isSaving.then(() => route.continue()));
  const download = tab.waitForEvent("download");
  for (const name of ["Crash S0", "Save"]) await tab.getByRole("button", { name, exact: true }).click();
  release();
  assert.match(readFileSync(await (await download).path(), "utf8"), /crash S0/);
});

test("seven servers are legible on a laptop, and no marker covers a command", async () => {
  await play([...REFERENCE, "--servers", "7"]);
  await tab.setViewportSize({ width: 1366, height: 768 });
  await load('servers 7\nat 1s submit leader "mmmm"');
  await tab.getByRole("slider").click();
  const smallestLabel = () => tab.locator(".server text").evaluateAll((all) =>
    Math.min(...all.map((one) => parseFloat(getComputedStyle(one).fontSize) * (/** @type {SVGTextElement} */ (one).getScreenCTM()?.a ?? 0))));
  assert.ok((await smallestLabel()) >= 11, `${await smallestLabel()} pixels`);
  const gaps = await tab.locator("td .match").evaluateAll((all) => all.map((mark) =>
    (mark.parentElement?.querySelector(".entry span")?.getBoundingClientRect().top ?? NaN) - mark.getBoundingClientRect().bottom));
  assert.ok(gaps.length === 6 && gaps.every((pixels) => pixels >= 0), String(gaps));
  await tab.getByTitle("role", { exact: true }).click();
  assert.ok((await smallestLabel()) >= 10, `${await smallestLabel()} pixels beside code`);
});

test("markup in a command stays text, also in a variable", async () => {
  await open();
  const [leader, command] = [await nextLeader(), "</script><img src=x>#"];
  await tab.getByLabel("Command", { exact: true }).fill(command);
  await click("Submit");
  assert.deepEqual(await actions(), [`submit ${leader} "${command}"`]);
  assert.match(await log(leader), /^<\/script><img/);
  await tab.locator("#variables .value", { hasText: command }).click();
  assert.ok((await tab.locator("#source h2").innerText()).includes(command));
  await click("Diagram", "Events");
  assert.equal(await tab.locator("img").count(), 0);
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
  assert.equal(await log("S0"), "a, in a snapshot, applied");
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
  const notice = tab.locator("#problems summary", { hasText: "could not be built" });
  await notice.waitFor();
  assert.ok(((await tab.locator("#problems").boundingBox())?.height ?? Infinity) < 40, "it takes one line");
  await notice.click();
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
  await assertAccessible();
});

test("a server times out on request, collects votes, and shows its indexes as leader", async () => {
  await open();
  await click("Hold timers S0");
  assert.deepEqual([await tab.locator(".timer.held").count(), await tab.locator(".timer").count()], [1, 3]);
  await click("S2", "Time out S2");
  await stepUntil(() => tab.locator(".server.candidate").count());
  assert.deepEqual(await tab.locator(".ballot").evaluateAll((all) => all.map((one) => one.hasAttribute("data-granted"))), [false, false, true]);
  assert.equal(await nextLeader(), "S2");
  await click("Isolate S2", "Heal the link to S1", "Submit");
  await stepUntil(async () => (await log("S2")).endsWith("applied"));
  const marks = await tab.locator("td .mark").evaluateAll((all) =>
    all.map((one) => `${one.closest("tr")?.querySelector("b")?.innerText} ${one.classList[1]} ${one.closest("td")?.cellIndex}`));
  for (const mark of ["S1 match 1", "S1 next 2", "S2 commit 1"]) assert.ok(marks.includes(mark), String(marks));
  assert.ok(!marks.includes("S0 match 1"));
});

test("the controls follow the leader, and Space after a click only plays", async () => {
  await open();
  await tab.getByRole("slider").click();
  const [leader] = await leaders();
  await click("Submit", `Crash ${leader}`);
  await press("Space");
  await click("Pause");
  assert.deepEqual(await actions(), [`submit ${leader} "a"`, `crash ${leader}`]);
});

test("a reload keeps the actions, the moment, a draft and the undo history", async () => {
  await open();
  await diverge();
  await click("Edit");
  await tab.getByLabel("Scenario text").fill("a draft");
  const state = () => Promise.all([actions(), verdict(), tab.innerText("#clock"), tab.inputValue("#text")]);
  const before = await state();
  await tab.waitForFunction(() => location.hash.includes(`t=${Reflect.get(window, "page").time / 1000}`));
  await tab.reload();
  await idle();
  assert.deepEqual(await state(), before);
  await click("Undo");
  assert.deepEqual(await actions(), before[0].slice(0, 3));
});

test("the page reconnects, and carries out the removals that were waiting", async () => {
  await open();
  await load("at 1s crash S0\nat 2s crash S1\nat 3s crash S2");
  await tab.context().setOffline(true);
  await tab.getByText("is not responding").waitFor();
  for (const name of ["S0", "S1"]) await tab.getByLabel(`Remove crash ${name}`).click();
  await tab.context().setOffline(false);
  await tab.getByText("Running:").waitFor();
  await idle();
  assert.deepEqual(await actions(), ["crash S2"]);
  assert.deepEqual(noise.splice(0).filter((line) => !line.includes("ERR_INTERNET_DISCONNECTED")), []);
});

test("an edited file is reread, and neither that nor deleting it loses the page's actions", async () => {
  const file = `${process.env.WORK}/edited.scenario`;
  writeFileSync(file, "raftlab scenario 1\n");
  await play([file, ...REFERENCE]);
  await click("Crash S0");
  writeFileSync(file, "raftlab scenario 1\nat 1s isolate leader\n");
  await tab.locator("#actions", { hasText: /isolate leader \(S\d\)/ }).waitFor();
  await click("Undo");
  rmSync(file);
  await tab.reload();
  await idle();
  assert.deepEqual(await actions(), ["crash S0"]);
});

test("the syntax beside the editor is valid", async () => {
  await open();
  for (const setting of ["clients 0", "clients 2"]) {
    await load(setting);
    const lines = await tab.locator("#editor dt").allTextContents();
    await load(lines.join("\n"));
    assert.ok(lines.includes(setting));
    assert.equal((await actions()).length, lines.filter((line) => line.startsWith("at ")).length);
  }
});

test("a lack of progress is noted only while a majority could make progress", async () => {
  await open();
  for (const lines of ['at 1s submit leader "a"', "at 0s hold timers", "at 0s crash S0\nat 0s isolate S1"]) {
    await load(lines);
    assert.equal(await tab.innerText("#problems"), "", lines);
  }
  // Removing changes from the trace gives the symptoms of three bugs. The numbers are those of `WHAT`.
  for (const [frozen, symptom] of /** @type {[number[], RegExp][]} */ ([[[2], /no leader/], [[4, 5], /not commit entry 1/], [[5], /not apply entry 1/]])) {
    await tab.route("**/run", async (route) => {
      const json = await (await route.fetch()).json();
      const { what, value } = json.trace.changes;
      for (const place of what.keys()) if (frozen.includes(what[place])) value[place] = 0;
      await route.fulfill({ json });
    });
    await load('at 1s submit leader "a"');
    assert.match(await tab.innerText("#problems"), symptom);
  }
  // The same symptom proves nothing while the variables are not recorded.
  await tab.route("**/run", async (route) => {
    const json = await (await route.fetch()).json();
    const { what, value } = json.trace.changes;
    for (const place of what.keys()) if (what[place] === 5) value[place] = 0;
    json.trace.variables.gap_us = [1e6, 60e6];
    await route.fulfill({ json });
  });
  await load('at 1s submit leader "a"');
  assert.equal(await tab.innerText("#problems"), "");
});

for (const code of [["--bug", "K01"], REFERENCE]) {
  test(`with ${code.join(" ")}, an append whose reply is dropped executes ${code === REFERENCE ? "once" : "twice"}`, async () => {
    await open([...code, "--clients", "1"]);
    const leader = await nextLeader();
    await click("C0", "Append");
    const reply = tab.locator("#messages button", { hasText: `${leader} → C0` });
    await stepUntil(() => reply.count());
    await reply.click();
    await click("Drop", "Get");
    assert.match(await verdict(), code === REFERENCE ? /^No violation/ : /^Fails/);
    if (code === REFERENCE) await stepUntil(() => tab.locator(".client:not([data-pending])", { hasText: "get" }).count());
    else await click("Go to failure");
    const value = code === REFERENCE ? '"apples,"' : '"apples,apples,"';
    assert.ok((await tab.innerText(".client")).endsWith(value));
    assert.equal(await tab.locator(".client[data-proof], .timeline .proof").count(), code === REFERENCE ? 0 : 2);
    await click(leader);
    assert.ok((await tab.innerText("#variables")).includes(`"k" ${value}`));
  });
}

test("a client's links can be cut and healed", async () => {
  await open([...REFERENCE, "--clients", "1"]);
  await click("C0", "Cut the link to S1", "Cut the link to S2", "Heal the link to S1");
  assert.deepEqual(await tab.locator("button[data-cut]").allTextContents(), ["S2"]);
  await assertAccessible();
  await click("Heal all");
  assert.equal(await tab.locator("[data-cut]").count(), 0);
});
