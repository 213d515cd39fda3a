// Tests of one run of `cargo lab quiz`, in the page and the terminal. `KIT` is a student kit.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";

import { actions, assertAccessible, click, idle, leaders, load, nextLeader, stepUntil, tab, visit } from "./play_driver.mjs";

const KIT = process.env.KIT ?? assert.fail("KIT is not set");

/** With this seed, the first puzzle has a server accept AppendEntries of an old term. */
const SEED = "4";

/** A bug of the learner's own that the search misses: it takes a server that is isolated for seconds. */
const OWN_BUG = "assert!(inner.saved.current_term < 15);";

/** @type {import("node:child_process").ChildProcessWithoutNullStreams} */
let quiz;
/** @type {Promise<unknown>} */
let exited;
let unread = "";
let url = "";

/**
 * Waits until the terminal has shown this, and returns all that it has shown since the last call.
 * @param {RegExp} pattern
 */
async function shown(pattern) {
  while (!pattern.test(unread)) {
    assert.equal(quiz.exitCode, null, unread);
    await Promise.race([once(quiz.stdout, "data"), exited]);
  }
  const text = unread;
  unread = "";
  return text;
}

/** @param {string} line */
function type(line) {
  quiz.stdin.write(`${line}\n`);
  return shown(/q: quit $/);
}

/** @param {string} lines */
function handIn(lines) {
  writeFileSync(`${KIT}/my run.scenario`, `raftlab scenario 1\n${lines}\n`);
  return type("'my run.scenario'");
}

const problems = () => tab.innerText("#problems");
const isRecorded = () => existsSync(`${KIT}/.raftlab/puzzles.json`);

before(async () => {
  const design = readFileSync("staff/variants/sleeping_ticker/raft.rs", "utf8");
  writeFileSync(`${KIT}/labraft/src/raft.rs`, design.replace("inner.saved.current_term += 1;", `$& ${OWN_BUG}`));
  const env = { ...process.env, CARGO_TARGET_DIR: `${KIT}/target`, COLUMNS: "500" };
  quiz = spawn("cargo", ["--quiet", "lab", "quiz", "2a", "--seed", SEED, "--no-open"], { cwd: KIT, env });
  exited = once(quiz, "exit");
  quiz.stdout.setEncoding("utf8").on("data", (text) => (unread += text));
  quiz.stderr.pipe(process.stderr);
  const screen = await shown(/q: quit $/);
  assert.match(screen, /^Puzzle 1 \(2A\): append_entries[^]*^- +\d+ +if args\.term < /m);
  url = screen.match(/http:\S+/)?.[0] ?? "";
});

after(() => quiz.stdin.end());

test("neither an empty scenario nor a lone finish solves a puzzle", async () => {
  await visit(url);
  assert.match(await tab.innerText("#puzzle [data-kind=removed] >> nth=0"), /if args\.term < /);
  assert.deepEqual([await actions(), await problems()], [[], ""]);
  await click("Finish");
  assert.match(await problems(), /^Not solved/);
  assert.match(await handIn("stage 2a"), /Not solved: no rule is broken/);
  assert.match(await handIn("stage 2a\nat 1s finish"), /Not solved/);
  assert.ok(!isRecorded());
});

test("a scenario must stay within the puzzle's stage", async () => {
  await visit(url);
  const faults = "at 1s isolate leader\nat 3s heal";
  await load(`stage 2c\n${faults}`);
  assert.match(await problems(), /^Not solved.*needs the line .stage 2a/);
  assert.match(await handIn(faults), /needs the line `stage 2a`/);
  assert.ok(!isRecorded());
});

test("the hints end with the known run, which is no solution", async () => {
  await visit(url);
  await click("Hint");
  assert.match(await tab.innerText("#puzzle"), /rejects requests with a stale term/);
  await click("Hint", "Open the known run");
  assert.match(await problems(), /This is the known run/);
  const hints = [await type("h"), await type("h"), await type("h")].join("");
  for (const action of await actions()) assert.ok(hints.includes(action), hints);
  assert.ok(!isRecorded());
});

test("a bug of the learner's own is reported as such, and its scenario is saved", async () => {
  await visit(url);
  await click("S0", "Isolate S0", "S1", "Isolate S1");
  assert.match(await problems(), /^Your own code fails this scenario too.*cargo lab play quiz-1\.scenario[^]*current_term < 15/);
  assert.match(await shown(/q: quit $/), /current_term < 15[^]*your own code, without the change/);
  assert.match(readFileSync(`${KIT}/quiz-1.scenario`, "utf8"), /isolate S0[^]*isolate S1/);
  assert.ok(!existsSync(`${KIT}/quiz-2.scenario`));
  assert.ok(!isRecorded());
});

test("a puzzle is solved with the page's buttons, and the same tab shows the next one", async () => {
  await visit(url);
  const old = await nextLeader();
  await click(`Isolate ${old}`);
  await stepUntil(async () => (await leaders()).length === 2);
  // The page runs an action as soon as the pointer is on its button.
  await Promise.all([tab.waitForResponse("**/run"), tab.getByRole("button", { name: `Reconnect ${old}` }).hover()]);
  assert.ok(!isRecorded());
  await click(`Reconnect ${old}`);
  assert.match(await problems(), /^Solved\..*rejects requests with a stale term.*Actions: 2; in the known run: \d/);
  assert.match(await shown(/q: quit $/), /Solved[^]*2 in your run[^]*you have broken 1 rule in 2A/);
  await assertAccessible();

  assert.match(await type(""), /^Puzzle 2 \(2A\)/m);
  await tab.locator("#puzzle", { hasText: "Puzzle 2" }).waitFor();
  await idle();
  assert.deepEqual([await actions(), await problems()], [[], ""]);
  // A comment makes it a file of the learner's.
  const known = [await type("h"), await type("h"), await type("h"), await type("f")].join("").match(/^ {2}(?!raftlab).*/gm) ?? [];
  assert.match(await handIn(`${known.join("\n")}\n# mine`), /Solved[^]*you have broken 2 rules in 2A/);
  quiz.stdin.write("q\n");
  await shown(/Rules that you have broken in 2A:\n- .*\n- .*\n$/);
});
