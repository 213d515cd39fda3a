// Tests of the debugger's list of the times that a line ran, of its search for a function, and of what it opens with.
import assert from "node:assert/strict";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { after, test } from "node:test";

import { assertAccessible, click, idle, play, press, tab } from "./play_driver.mjs";

const KIT = `${process.env.WORK}/kit`;

/** A short run, in which every step is recorded. A voter clears its vote on each request. */
const TWO_VOTES = ["2a::vote_table", "--seed", "1", "--bug", "F14"];

/** A candidate that has a majority waits for every vote, and so the run is too long for that. */
const UNANIMITY = ["2a::counts_votes", "--seed", "1", "--bug", "E46"];

/** A long run, in which all servers run the student's code. */
const STORM = ["2b::fault_storm", "--seed", "4", "--bug", "C01"];

/** The files of the kit that a learner has written, and where they come from. */
const WRITTEN = {
  "labraft/src/raft.rs": "staff/variants/sleeping_ticker/raft.rs",
  "labkv/src/server.rs": "staff/ci/page/forgetful-install/server.rs",
  "labkv/src/client.rs": "staff/ci/page/forgetful-install/client.rs",
};

const title = () => tab.innerText("#hits h2");
const rows = () => tab.locator("#hits .item");
const server = () => tab.innerText("#nodes [aria-pressed=true]");
const time = async () => parseFloat(await tab.innerText("#hits [aria-current] small"));

/** @param {string} code */
const lineWith = (code) => tab.locator(".listing > *", { has: tab.locator("code", { hasText: code }) }).first();

/** @param {string} name */
async function find(name) {
  await press("g");
  await tab.keyboard.type(name);
  await press("Enter");
}

after(() => {
  for (const file of Object.keys(WRITTEN)) writeFileSync(`${KIT}/${file}`, readFileSync(file));
});

test("three actions lead from a wrong reply to the run of install", async () => {
  for (const [file, source] of Object.entries(WRITTEN)) copyFileSync(source, `${KIT}/${file}`);
  await play(["3b::random_requests", "--seed", "1"], KIT);
  assert.match(await tab.innerText("#expected"), /the reply "v\d+"/);
  assert.match(await tab.innerText("#testSteps"), /an empty server replaces S0/);
  // The report may lead to `install` itself, so the test starts without its help.
  await press("Escape");
  await tab.getByRole("combobox", { name: "Find a function or file" }).fill("install");
  await press("Enter");
  await rows().last().click();
  assert.deepEqual(await tab.locator("#stack li b").allInnerTexts(), ["install", "apply_all"]);
  assert.match(await tab.innerText("#source mark code"), /let new = State::restore/);
  assert.match(await tab.innerText("#hits [aria-current]"), /S0 .*snapshot/);
  await assertAccessible();
});

test("a click lists a line's hits with their requests and values, and choosing one moves the page", async () => {
  await play(TWO_VOTES);
  await lineWith("voted_for = Some(args.candidate_id)").locator("code").click();
  assert.equal(await rows().count(), 3);
  assert.match(await rows().first().innerText(), /^0\.000979 s\s+S0 ← S1\s+RequestVote\(term 10.*\s+persistent\.voted_for: None → Some\(1\)$/);
  await rows().first().click();
  assert.equal(await tab.innerText("#clock"), "0.001 s");
  assert.equal(await tab.getByTitle("persistent.voted_for", { exact: true }).innerText(), "Some(1)");
  assert.match(await tab.innerText("#source mark code"), /voted_for = Some\(args\.candidate_id\)/);
  await press("Escape");
  assert.ok((await tab.isHidden("#hits")) && (await tab.isVisible("#source")));
});

test("a line that opens a branch lists that branch, and a closing brace lists nothing", async () => {
  await play(STORM);
  await find("send_entries");
  const backUp = Number(await lineWith("state.back_up(").getAttribute("data-number"));
  /** @param {number} number */
  const clickLine = (number) => tab.locator(`.listing [data-number="${number}"] code`).click();
  await clickLine(backUp - 1);
  assert.match(await title(), new RegExp(`^replication\\.rs:${backUp} was recorded`));
  await clickLine(backUp + 1);
  assert.match(await tab.innerText("#hits"), /no statement of its own/);
  assert.equal(await rows().count(), 0);
});

test("an inner loop that is empty on one pass and not on the next has two hits", async () => {
  await play(TWO_VOTES);
  // Statement 0 runs twice in frame 0. Then the second pass resumes, and adds a value at another site.
  const counts = await tab.evaluate(`[[2], undefined].map((resumed) => {
    const activation = { node: 1, thread: "", cause: null, at_us: 0, omitted: 0, steps: [[0, 0], [0, 0, 0, 0], [0, 0, 1, 0]], resumed };
    const steps = { activations: [activation], data: { frames: [[0, false, null, []]] } };
    return new page.run.hits.constructor({ ...page.run, steps }).inSteps(new Set([0])).length;
  })`);
  assert.deepEqual(counts, [2, 3], "an older trace's steps are not merged");
});

test("only a complete trace says that a line never ran", async () => {
  await play(TWO_VOTES);
  const clearing = lineWith("state.persistent.voted_for = None");
  assert.equal(await clearing.getAttribute("data-hit"), "");
  await clearing.locator("code").click();
  assert.match(await title(), /^mod\.rs:\d+ ran 3 times$/);
  await find("election_timer");
  const skipped = lineWith("self.start_election(state)");
  assert.equal(await skipped.getAttribute("data-hit"), null);
  await skipped.locator("code").click();
  assert.match(await title(), /never ran before the failure$/);
  await find("install_snapshot");
  assert.match(await tab.innerText("#hits"), /was not recorded[^]*never called, or needs #\[labrpc::traced\]/);
});

test("a long run says that a line was not recorded, and how to record it", async () => {
  await play(UNANIMITY);
  await lineWith("state.become_leader(self.me)").locator("code").click();
  assert.match(await tab.innerText("#hits"), /was not recorded[^]*LAB_FULL_TRACE[^]*tracing::info!/);
});

test("keys go to the previous and the next hit, on any server or on this one", async () => {
  await play(STORM);
  await find("append_entries");
  assert.match(await tab.innerText("#hits"), /was recorded \d+ times[^]*LAB_FULL_TRACE/);
  const visited = [];
  for (let count = 0; count < 8; count++) {
    await press("a");
    visited.push({ at: await time(), name: await server() });
  }
  assert.deepEqual(visited.toSorted((one, other) => other.at - one.at), visited);
  assert.ok(new Set(visited.map(({ name }) => name)).size > 1);
  await press("d");
  assert.deepEqual({ at: await time(), name: await server() }, visited[6]);
  await press("Shift+A", "Shift+A");
  assert.ok((await server()) === visited[6].name && (await time()) < visited[6].at);
  await click(`Next time on ${visited[6].name}`, `Next time on ${visited[6].name}`);
  assert.equal(await time(), visited[6].at);
});

test("a hit without values opens its line too", async () => {
  await play(STORM);
  await find("append_entries");
  const location = await tab.evaluate("page.run.hits.lineFor(page.selection.hitLine)");
  await tab.evaluate(`page.dispatch({ type: "hit", hit: page.run.hits.of("${location}").find(({ position }) => !position) })`);
  assert.equal(await tab.innerText("#source .location"), location);
  assert.match(await tab.innerText("#hits [aria-current]"), /AppendEntries|heartbeat/);
  assert.match(await tab.innerText("#source"), /No values here/);
});

test("any file opens by its name, at any line", async () => {
  await play(UNANIMITY);
  await find("labkv/src/client.rs");
  assert.equal(await tab.innerText("#source .location"), "labkv/src/client.rs:1");
  await find("raft/log.rs:20");
  assert.match(await tab.innerText("#source .location"), /log\.rs:20$/);
  await tab.fill("#find", "<b>");
  assert.equal(await tab.innerText("#found"), "No function or file has that name.");
});

test("scripted peers are labelled, and the name of a step is its button", async () => {
  await play(UNANIMITY);
  assert.deepEqual(await tab.locator(".server:has(.scripted) .name").allTextContents(), ["S1", "S2", "S3", "S4"]);
  await press("u", "<");
  await tab.locator("#source .stepper").getByText("over", { exact: true }).click();
  await idle();
  assert.match(await tab.innerText("#source mark code"), /self\.count_vote\(/);
});

test("a set shows its elements", async () => {
  await play(["4b::old_delete_ignored", "--seed", "1", "--bug", "W29"]);
  await tab.getByTitle(/^frozen\[\d\]$/).last().click();
  assert.match(await tab.innerText("#source h2"), /^S0 frozen: added \d$/);
});
