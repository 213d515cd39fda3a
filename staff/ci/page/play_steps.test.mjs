// Tests of the source pane of `cargo lab play`: where it opens, its values, its call stack, and stepping.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { LAB, assertAccessible, click, idle, play, press, stepUntil, tab } from "./play_driver.mjs";

/** A candidate that has a majority waits for every vote. */
const UNANIMITY = ["2a::counts_votes", "--seed", "1", "--bug", "E46"];

/** `term_at`, which has several callers, underflows at index 0. */
const UNDERFLOW = ["2b::vote_restriction", "--seed", "1", "--bug", "E47"];

const line = () => tab.innerText("#source mark code");
const notes = () => tab.locator("#source mark samp").allInnerTexts();
const stack = () => tab.locator("#stack li b").allInnerTexts();

/** @param {string} code */
const notesBeside = (code) => tab.locator(".listing > *", { has: tab.locator("code", { hasText: code }) }).locator("samp").allInnerTexts();

test("a missed election opens at the count of votes, with both parts of its condition", async () => {
  await play(UNANIMITY);
  assert.deepEqual(await stack(), ["count_vote", "ask_for_vote"]);
  assert.deepEqual(await notes(), ["state.has_majority() → true", "!state.votes.contains(&false) → false"]);
  assert.deepEqual(await notesBeside("fn count_vote"), ["voter = 1"]);
  assert.deepEqual(await notesBeside("state.votes[voter] = true"), ["votes[1]: false → true"]);
  assert.ok(await tab.isHidden("#logs"));
  await assertAccessible();
});

test("a panic in a helper shows its argument, and the caller that passed it", async () => {
  await play(UNDERFLOW);
  assert.match(await line(), /position - 1/);
  assert.deepEqual(await notes(), ["panicked here"]);
  assert.deepEqual(await stack(), ["term_at", "matches", "append_entries", "append_entries"]);
  assert.equal(await tab.innerText("#stack [aria-current] code"), "index = 0");
  await tab.locator("#stack li button").nth(2).click();
  assert.match(await line(), /matches\(args\.prev_log_index/);
  assert.deepEqual(await notesBeside("if args.term < term"), ["2 < 2 → false"]);
});

test("a laptop's window shows at least 20 whole lines beside the cluster", async () => {
  await play(UNANIMITY);
  await tab.setViewportSize({ width: 1366, height: 768 });
  await press("Escape", "Shift+X");
  const { whole, overflow } = await tab.locator(".listing").evaluate((listing) => {
    const pane = listing.getBoundingClientRect();
    const boxes = [...listing.children].map((row) => row.getBoundingClientRect());
    return { whole: boxes.filter(({ top, bottom }) => top >= pane.top && bottom <= Math.min(pane.bottom, innerHeight)).length, overflow: listing.scrollWidth - listing.clientWidth };
  });
  assert.ok(whole >= 20 && overflow === 0, `${whole} lines, ${overflow} pixels too wide`);
  for (const part of ["#source mark", "#cluster", "#stack", "#inspector", "#lists"]) {
    const { y, height } = (await tab.locator(part).boundingBox()) ?? assert.fail(`${part} is hidden`);
    assert.ok(y >= 0 && y + height <= 768, part);
  }
});

/** @type {[string, string, string, RegExp][]} A button, its key, and the function and the line that it leads to. */
const WALK = [
  ["Step back out", "u", "ask_for_vote", /self\.count_vote\(/],
  ["Step back over", "<", "ask_for_vote", /self\.lock_in_term\(/],
  ["Step into", ".", "lock_in_term", /\.lock\(\)/],
  ["Step out", "o", "ask_for_vote", /self\.count_vote\(/],
  ["Step back into", ",", "lock_in_term", /then_some/],
  ["Step back out", "u", "ask_for_vote", /self\.lock_in_term\(/],
  ["Step over", ">", "ask_for_vote", /self\.count_vote\(/],
];

for (const device of ["buttons", "keys"]) {
  test(`${device} step into, over and out of calls, in both directions`, async () => {
    await play(UNANIMITY);
    // The keys must also work after a click on the code.
    await tab.click("#source mark code");
    for (const [label, key, name, code] of WALK) {
      await (device === "keys" ? press(key) : click(label));
      assert.equal((await stack())[0], name, label);
      assert.match(await line(), code, label);
    }
  });
}

test("the variables follow the steps, and a reload keeps the step", async () => {
  await play(UNANIMITY);
  const vote = () => tab.getByTitle("votes[1]", { exact: true }).innerText();
  await press("u");
  assert.equal(await vote(), "false");
  await press(".");
  assert.equal(await vote(), "true");
  await tab.waitForURL(/code=\d/);
  await tab.reload();
  await idle();
  assert.match(await line(), /state\.votes\[voter\] = true/);
});

test("a thread is followed back across its wait, and to the thread that spawned it", async () => {
  await play(UNANIMITY);
  await stepUntil(() => tab.getByRole("button", { name: "Spawned or woken by 'election timer'" }).count(), () => press("<"));
  assert.deepEqual(await stack(), ["ask_for_vote"]);
  await press("w");
  assert.match(await tab.innerText("#stack .row"), /thread: election timer/);
});

test("a selected event shows the step that handled it", async () => {
  await play(UNANIMITY);
  await tab.getByRole("button", { name: "Events", exact: true }).click();
  await tab.fill("#search", "granted, term 30");
  await tab.getByRole("option", { name: /S0 ← S2\s+vote granted, term 30/ }).click();
  assert.deepEqual(await stack(), ["ask_for_vote"]);
  assert.match(await tab.innerText("#source h2"), /S0 ← S2\s+vote granted, term 30/);
});

test("a saved page has the call stack and the values, but no source text", async () => {
  const [trace, page] = ["trace", "html"].map((extension) => `${process.env.WORK}/underflow.${extension}`);
  await play(UNDERFLOW);
  spawnSync(LAB, ["trace", ...UNDERFLOW, "--save", trace]);
  spawnSync(LAB, ["view", trace, "--no-open", "--out", page]);
  await tab.goto(pathToFileURL(page).href);
  await tab.locator("#source mark").waitFor();
  assert.deepEqual((await stack()).slice(0, 2), ["term_at", "matches"]);
  const text = await tab.innerText("#source");
  assert.match(text, /contains no source code[^]*cargo lab play[^]*index = 0[^]*position = 0[^]*log\.rs:\d+\s+panicked here/);
  assert.doesNotMatch(text, /self\./);
  await assertAccessible();
});
