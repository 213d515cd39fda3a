// Tests of lab 4's scenarios in `cargo lab play`, driven only by mouse and keyboard.
import assert from "node:assert/strict";
import { test } from "node:test";

import { actions, assertAccessible, click, idle, load, play, stepUntil, tab, verdict } from "./play_driver.mjs";

/** @param {string} stage */
const open = (stage) => play(["--solution", "--stage", stage]);

/** @param {number} shard Its status in X and in Y. */
const statusOf = (shard) => tab.locator(`#shards tr + tr td:nth-of-type(${shard + 1})`).allTextContents();

/** @param {RegExp} text */
const stepToMessage = (text) => stepUntil(async () => text.test((await tab.locator("#messages [aria-current]").allInnerTexts()).join()));

/** @param {string} name */
const select = (name) => tab.locator("#shards").getByRole("button", { name, exact: true }).click();

test("a controller crashes after the Freeze, and another finishes the migration", async () => {
  await open("4c");
  assert.deepEqual(await statusOf(0), ["serving", ""]);
  await select("K0");
  await click("Change to Y");
  await stepToMessage(/X\d → K0/);
  await click("Crash K0");
  await tab.getByRole("slider").click();
  assert.deepEqual(await statusOf(0), ["frozen", "awaiting"]);
  assert.match(await tab.innerText("#callers"), /K0\s+crashed\s+change\(\{Y\}\) \(crashed in this call\)\s+last step: Freeze\(shard 0/);
  await assertAccessible();

  await select("K1");
  await click("Recover");
  await stepUntil(async () => String(await statusOf(3)) === ",serving");
  assert.deepEqual([await statusOf(0), await actions()], [["", "serving"], ["change K0 Y", "crash K0", "recover K1"]]);
  assert.match(await verdict(), /^No violation/);
});

test("a coordinator crashes after the votes, and another client releases its locks", async () => {
  await open("4e");
  await select("C0");
  await click("Append to all");
  await stepUntil(async () => /shard 0[^]*shard 7/.test(await tab.innerText("#attempts")));
  await click("Crash C0");
  await tab.getByRole("slider").click();
  assert.match(await tab.innerText("#attempts"), /^C0, attempt \w{4}\.\.\/1\s+undecided\s+locks "k0" on shard 0, locks "k7" on shard 7$/);
  assert.deepEqual(await statusOf(7), ["", "servinglocked"]);

  await select("C1");
  await click("Get all");
  await stepUntil(async () => /C0, attempt \S+\/1\s+Abort/.test(await tab.innerText("#attempts")));
  await tab.getByRole("slider").press("End");
  assert.equal(await tab.innerText("#attempts"), "By those requests, no key should be locked.");
  assert.match(await tab.innerText("#callers"), /transact\(\[Get\("k0"\), Get\("k7"\)\]\) -> \["", ""\]/);
});

test("a message of a commit can be duplicated, and a server of the second group crashed", async () => {
  await open("4e");
  await select("C0");
  await click("Append to all");
  await stepToMessage(/C0 → Y\d/);
  await click("Duplicate");
  assert.equal(await tab.locator("#messages [aria-current]").count(), 2);
  await tab.locator("#messages [aria-current]").first().getByRole("button", { name: "Drop" }).click();
  await idle();
  assert.deepEqual(await tab.locator("#messages [aria-current] .item small").allTextContents(), ["lost", "held"]);
  await select("Y1");
  await click("Crash Y1", "Cluster");
  assert.match((await actions()).join(), /duplicate C0->Y\d Prepare \d,drop original C0->Y\d Prepare \d,crash Y1$/);
  assert.equal(await tab.locator("#actions em").count(), 0, "nothing is skipped");
  assert.equal(await tab.locator(".server.crashed .name").textContent(), "Y1");
  await click("C0");
  assert.equal(await tab.locator(".server.crashed .name").textContent(), "Y1", "a client keeps the group in view");
  await click("X");
  assert.deepEqual(await tab.locator(".server .name").allTextContents(), ["X0", "X1", "X2"]);
});

test("an opened scenario starts after the first configuration, and the arrow keys stop at its operations", async () => {
  await open("4b");
  await load('stage 4b\nat 0.1s append C0 "k7" "apples,"');
  assert.deepEqual(await statusOf(7), ["", "serving"]);
  await stepToMessage(/Y\d → C0[^]*Executed/);
  assert.ok(await tab.isVisible("#passed"));
});

test("the syntax beside the editor is valid in lab 4", async () => {
  await open("4e");
  const lines = await tab.locator("#editor dt").allTextContents();
  await load(lines.join("\n"));
  assert.equal((await actions()).length, lines.filter((line) => line.startsWith("at ")).length);
  assert.equal(await tab.locator("#actions em").count(), 0, "nothing is skipped");
});
