// Tests of the scenarios of the optional stages of labs 2 and 3 in `cargo lab play`, driven only by mouse and keyboard.
import assert from "node:assert/strict";
import { test } from "node:test";

import { actions, assertAccessible, click, nextLeader, play, stepUntil, tab, verdict } from "./play_driver.mjs";

/** @param {string} stage */
const open = (stage) => play(["--solution", "--stage", stage]);

/** @param {string} name */
const server = (name) => tab.locator(".server", { has: tab.locator(`.name:text-is("${name}")`) });

/** @type {(name: string, part: string) => Promise<string | null>} */
const shown = (name, part) => server(name).locator(part).textContent();

/** @param {string} name */
const client = (name) => tab.locator(".client", { has: tab.locator("b", { hasText: new RegExp(`^${name}`) }) });

/** @type {(name: string, text: RegExp) => Promise<void>} */
const untilClientShows = (name, text) => stepUntil(async () => text.test(await client(name).innerText()));

test("a new server replaces the leader's", async () => {
  await open("2f");
  const old = await nextLeader();
  await click("Submit");
  assert.deepEqual([await shown("S3", ".role"), await shown(old, ".voters")], ["non-voter", "{0 1 2}"]);
  await stepUntil(async () => (await tab.locator("#logs td .entry.applied").count()) > 0);

  await click("S3", "Add S3");
  assert.deepEqual([await shown("S3", ".role"), await shown("S4", ".role")], ["learner", "non-voter"]);
  await stepUntil(async () => (await tab.locator("#logs .entry.applied[data-voters]").count()) === 4);
  assert.deepEqual([await shown("S3", ".role"), await shown("S3", ".voters")], ["follower", "{0 1 2 3}"]);
  assert.equal(await tab.locator("#logs [data-voters] span").first().textContent(), "0123");

  await click(old, `Remove ${old}`);
  assert.match(await tab.innerText("#actions em"), /returned RemovesLeader/);
  await click(`Crash ${old}`);
  const leader = await nextLeader(old);
  await click("Submit", old, `Remove ${old}`);
  const voters = `{${[0, 1, 2, 3].filter((id) => `S${id}` !== old).join(" ")}}`;
  await stepUntil(async () => (await shown(leader, ".voters")) === voters);
  assert.match(await verdict(), /^No violation/);
  await assertAccessible();
});

test("the resource rejects the write of a holder that was paused past its lease", async () => {
  // The model solution watches the lock's state.
  await play(["--variant", "model_kv", "--stage", "3e"]);
  await nextLeader();
  await click("C0", "Acquire");
  await untilClientShows("C0", /token 1\s+held/);
  assert.match(await tab.innerText("#variables"), /token/);
  await click("Pause C0", "C1", "Acquire", "Write");
  assert.match(await client("C0").innerText(), /paused/);
  assert.match(await client("C1").innerText(), /acquiring/);
  await untilClientShows("resource", /accepts C1\s+token 2/);

  await click("C0", "Resume C0", "Write");
  await untilClientShows("resource", /rejects C0\s+token 1/);
  assert.match(await client("C0").innerText(), /token 1\s+not held/);
  assert.match(await verdict(), /^No violation/);
  await assertAccessible();
});

test("each stage offers only its own calls", async () => {
  await open("3d");
  await nextLeader();
  assert.equal(await tab.getByRole("button", { name: "Read index" }).count(), 0);
  await click("C0", "Swap");
  await untilClientShows("C0", /-> ""/);
  assert.deepEqual(await actions(), ['swap C0 "k" "" "apples,"']);
  assert.equal(await tab.getByRole("button", { name: /Acquire|Pause/ }).count(), 0);
});

test("Back undoes a jump, and a menu that was clicked leaves the keys to the page", async () => {
  await open("2e");
  await nextLeader();
  const before = await tab.innerText("#clock");
  await tab.locator("#variables button.value").first().click();
  assert.ok(await tab.isVisible("#source"));
  await tab.goBack();
  await tab.locator("#source").waitFor({ state: "hidden" });
  assert.equal(await tab.innerText("#clock"), before);

  await tab.locator("#unit").focus();
  await tab.selectOption("#unit", "message");
  await tab.keyboard.press("ArrowLeft");
  assert.equal(await tab.inputValue("#unit"), "message");
  assert.notEqual(await tab.innerText("#clock"), before);
});
