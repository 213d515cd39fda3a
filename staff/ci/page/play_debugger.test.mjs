// Tests of `cargo lab play` on tests, trace files and the skeleton. `$WORK/kit` is a copy of the kit that they may edit.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";

import { LAB, actions, assertAccessible, click, nextLeader, play, press, stepUntil, tab } from "./play_driver.mjs";

const KIT = `${process.env.WORK}/kit`;

/** A seed on which the storm catches the Figure 8 bug. */
const STORM = ["2b::fault_storm", "--seed", "4", "--bug", "C01"];

/** @param {string} name */
const value = (name) => tab.getByTitle(name, { exact: true });

test("one click leads from a failed storm to the statement that advanced the commit index", async () => {
  await play(STORM);
  assert.match(await tab.innerText("#verdict"), /^Failed at .*safety/);
  assert.equal(await tab.getByRole("button", { name: /^(Crash|Submit|Edit)/ }).count(), 0);
  assert.ok(await tab.isHidden("#logsInferred"));
  const commit = await value("commit_index").innerText();
  await value("commit_index").click();
  assert.match(await tab.innerText("#source mark"), /self\.commit_index = by_majority/);
  assert.match(await tab.innerText("#source pre"), /if by_majority > self\.commit_index \{/, "the source has the bug");
  assert.equal(await tab.innerText(".value[data-changed][aria-current]"), commit);
  await assertAccessible();
  await click("Previous write");
  assert.ok(Number(await value("commit_index").innerText()) < Number(commit));
});

test("the code of a write steps backwards across calls, and forwards again", async () => {
  await play(STORM);
  await value("commit_index").click();
  await click("Step back over");
  assert.match(await tab.innerText("#source mark"), /if by_majority > self\.commit_index/);
  assert.match(await tab.innerText("#source mark samp"), /^\d+ > \d+ → true$/);
  await press(".");
  assert.match(await tab.innerText("#source mark"), /self\.commit_index = by_majority/);
  await stepUntil(async () => (await tab.innerText("#stack [aria-current] b")) === "note_match", () => press(","));
});

test("a server lists its threads, each with the line at which it waits", async () => {
  await play(STORM);
  await tab.click("#threads summary");
  await tab.locator("#waits li", { hasText: /^\W*election timer/ }).getByRole("button").first().click();
  assert.match(await tab.innerText("#source mark"), /sleep/);
});

test("source is shown only if it is the version that ran", async () => {
  const file = `${process.env.WORK}/figure-8.trace`;
  spawnSync(LAB, ["trace", ...STORM, "--save", file]);
  await play([file, "--solution"]);
  await value("commit_index").click();
  assert.doesNotMatch(await tab.innerText("#source"), /self\.commit_index/);
  assert.match(await tab.innerText("#source"), /is not the one that ran/);
  assert.equal(await tab.innerText("#stack [aria-current] b"), "advance_commit_index");
});

test("switching views keeps the moment and the selection", async () => {
  await play(STORM);
  await value("role").click();
  const state = () => Promise.all(["#clock", "#variables", "#details", "#source h2"].map((part) => tab.textContent(part)));
  const before = await state();
  await click("Diagram");
  assert.deepEqual(await state(), before);
  assert.ok(await tab.evaluate("page.diagram.lanes.from <= page.time && page.time <= page.diagram.lanes.to"));
  await tab.click("#lanes", { position: { x: 200, y: 60 } });
  const moved = await Promise.all([tab.innerText("#clock"), tab.innerText("#nodes [aria-pressed=true]")]);
  assert.notEqual(moved[0], before[0]);
  await click("Cluster");
  assert.deepEqual([await tab.innerText("#clock"), await tab.textContent(".server[data-selected] .name")], moved);
});

test("a released trace opens at its failure, with its values marked as inferred", async () => {
  await play(["staff/released/run.lab"]);
  assert.match(await tab.innerText("#inferred"), /^Inferred[^]*#\[derive\(Debug\)\].*Mutex::watched\(state\)/);
});

test("a released scenario opens, and an option for another kind of run is refused", async () => {
  await play(["staff/released/actions.scenario", "--solution"]);
  assert.ok((await actions()).length > 10);
  for (const [line, advice] of [["2b::rejoin --check", "cargo lab test"], ["staff/released/run.lab --seed 1", "omit --seed"], ["2b", "is a stage"]]) {
    const { status, stderr } = spawnSync(LAB, ["play", ...line.split(" ")], { encoding: "utf8" });
    assert.ok(status === 2 && stderr.includes(advice), stderr);
  }
});

test("on the skeleton, the page plays a recorded election and says what to write", async () => {
  await play([], KIT);
  assert.match(await tab.innerText("#problems"), /recorded election[^]*raft\.rs:\d+/);
  await nextLeader();
  for (const part of ["#banner", "#controls", "#scenario"]) assert.ok(await tab.isHidden(part), part);
});

test("saving reruns a test's seed, and markup in the source stays text", async () => {
  await play(["2a::initial_election", "--seed", "18446744073709551615"], KIT);
  assert.match(await tab.innerText("#verdict"), /start a thread/);
  const [file, markup] = [`${KIT}/labraft/src/raft.rs`, "</pre><img src=x>"];
  const edited = `raft.state.lock().commit_index = 7; // ${markup}\n        raft`;
  writeFileSync(file, readFileSync(file, "utf8").replace(/todo!\("2A: start a thread.*/, edited).replace(/todo!\("2A: return the current.*/, "(0, false)"));
  await tab.locator("#verdict", { hasText: "liveness" }).waitFor({ timeout: 300_000 });
  assert.equal(await tab.innerText("#title"), "2a::initial_election, seed 18446744073709551615");
  await value("commit_index").click();
  assert.ok((await tab.innerText("#source mark code")).endsWith(`= 7; // ${markup}`));
  assert.equal(await tab.locator("img").count(), 0);
});
