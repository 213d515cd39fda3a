// Tests that the page shows what the trace records and nothing else, and that it says which run it shows.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { LAB, click, idle, noise, play, press, tab } from "./play_driver.mjs";

const KIT = `${process.env.WORK}/kit`;
const RAFT = `${KIT}/labraft/src/raft.rs`;

/** A correct Raft in one file. */
const LEARNER = readFileSync("staff/variants/sleeping_ticker/raft.rs", "utf8");

const FIGURE_8 = ["2b::figure_8_rule", "--seed", "1", "--bug", "C01"];
const DUPLICATE = ["3a::repeated_request_once", "--seed", "1", "--bug", "K01"];

const FAILURES = [
  FIGURE_8, ["2b::commits_by_majority", "--seed", "1", "--bug", "C05b"], DUPLICATE,
  ["3b::snapshot_at_limit", "--seed", "1", "--bug", "U18"], ["4b::old_delete_ignored", "--seed", "1", "--bug", "W29"],
];

/** Runs in the page. Visits every step of a server, and reads the ring, the logs and Raft's variables off the screen. */
function comparePanes() {
  const page = Reflect.get(window, "page");
  /** @type {string[]} */
  const differences = [];
  let compared = 0;
  const compare = (/** @type {string} */ place) => {
    /** @param {string} name */
    const variable = (name) => document.querySelector(`#variables dl:last-child .value[title="${name}"]`)?.textContent;
    const server = document.querySelector(".server[data-selected]:not(.crashed)");
    if (!server || !variable("role")) return;
    const rows = [...document.querySelectorAll("#logs tr")];
    const row = rows.find((one) => one.querySelector("th b")?.textContent === server.querySelector(".name")?.textContent);
    const shown = [["role", server.querySelector(".role")?.textContent, variable("role")?.toLowerCase()],
      ["term", server.querySelectorAll("text")[1].textContent, `term ${variable("persistent.current_term")}`]];
    for (const cell of row?.querySelectorAll("td") ?? []) {
      const index = Number(rows[0].children[cell.cellIndex].textContent);
      shown.push([`commit mark at ${index}`, String(cell.querySelector(".commit") !== null), String(index === Number(variable("commit_index")))]);
      // For a few steps of a compaction, an applied entry is neither in the log nor in the snapshot.
      if (!cell.querySelector("button.entry")) continue;
      shown.push([`entry ${index} applied`, String(cell.querySelector(".applied") !== null), String(index <= Number(variable("last_applied")))]);
    }
    for (const [what, drawn, recorded] of shown) if (drawn !== recorded) differences.push(`${place}, ${what}: ${drawn}, but ${recorded}`);
    compared++;
  };
  page.dispatch({ type: "mode", mode: "cluster" });
  for (const [activation, { node, steps }] of page.run.steps.activations.entries()) {
    for (const step of page.run.isServer(node) ? steps.keys() : []) {
      // Laying out the code would take most of the time.
      page.select({ ...page.selection, cursor: { kind: "step", activation, step }, node, code: null });
      page.render();
      compare(`step ${activation}.${step}`);
    }
  }
  return { differences: differences.slice(0, 5), compared };
}

for (const words of FAILURES) {
  test(`the ring, the logs and the variables agree at every step of ${words.join(" ")}`, async (context) => {
    await play(words);
    const { differences, compared } = await tab.evaluate(comparePanes);
    context.diagnostic(`${compared} comparisons`);
    assert.deepEqual(differences, []);
    assert.ok(compared > 100, `only ${compared} comparisons`);
  });
}

test("a scripted client has its operations", async () => {
  await play(DUPLICATE);
  await click("Go to failure", "clients");
  const operations = await tab.locator("#operations code").allInnerTexts();
  assert.deepEqual(operations.map((text) => text.match(/^\w+/)?.[0]), ["Get", "Append", "Append"]);
});

test("a negated condition has the value that it has as written", async () => {
  await play(FIGURE_8);
  await tab.fill("#find", "ask_for_vote");
  await press("Enter");
  await tab.locator(".listing code", { hasText: "if !reply.vote_granted" }).click();
  await tab.locator("#hits .item", { hasText: "vote granted" }).first().click();
  assert.equal(await tab.innerText("#source mark samp"), "!reply.vote_granted → false");

  const [trace, page] = ["trace", "html"].map((extension) => `${process.env.WORK}/negated.${extension}`);
  spawnSync(LAB, ["trace", ...FIGURE_8, "--save", trace]);
  spawnSync(LAB, ["view", trace, "--no-open", "--out", page]);
  await tab.waitForURL(/code=\d/);
  await tab.goto(pathToFileURL(page).href + new URL(tab.url()).hash);
  assert.equal(await tab.innerText("#source mark samp"), "condition → false", "without the source text");
});

/** @type {(code: string) => string} Puts code at the start of the learner's `request_vote`. */
const voterWith = (code) => LEARNER.replace(/(?<=fn request_vote\(.*\{\n)/, `${code}\n`);

/**
 * Saves the learner's Raft, and waits until the page has its run.
 * @param {string} text
 */
async function save(text) {
  await Promise.all([tab.waitForResponse("**/trace", { timeout: 300_000 }), writeFileSync(RAFT, text)]);
  await idle();
}

test("saves of a learner's code", async (context) => {
  const skeleton = readFileSync(RAFT);
  context.after(() => writeFileSync(RAFT, skeleton));
  const arms = "match args.term {\n0 => return RequestVoteReply { term: 0, vote_granted: false },\n_ => {}\n}";
  const failing = voterWith(`${arms}\nself.inner.lock().saved.voted_for = None;`);
  writeFileSync(RAFT, failing);
  await play(["2a::vote_table", "--seed", "1"], KIT);

  await tab.locator(".listing code", { hasText: "_ => {}" }).first().click();
  assert.match(await tab.innerText("#hits h2"), /ran \d times$/, "an empty arm has hits");

  await press("a", "a");
  const seen = () => Promise.all(["#source mark code", "#clock", "#hits [aria-current] small"].map((part) => tab.innerText(part)));
  const before = await seen();
  await save(`// Two new\n// lines.\n${failing}`);
  assert.deepEqual(await seen(), before, "the step and the hits stay while the run still fails");

  await save(LEARNER);
  assert.ok(await tab.isVisible("#passed"));
  writeFileSync(RAFT, `${LEARNER}fn`);
  await tab.getByText("Build failed").waitFor({ timeout: 300_000 });
  assert.ok(await tab.isHidden("#passed"), "a pass says nothing about code that does not build");

  await save(voterWith("let mut left = args.term;\nwhile left > 0 {\nleft -= 0;\n}"));
  assert.match(await tab.innerText("#source mark code"), /^(while left > 0|left -= 0)/, "an endless loop opens in the loop");
});

test("a page whose command has been restarted says only that", async () => {
  await play(FIGURE_8);
  await tab.route("**/build", (route) => route.fulfill({ status: 403, body: "the token is missing or outdated" }));
  await tab.getByText("has been restarted").waitFor();
  assert.deepEqual([await tab.innerText("#build"), await tab.locator("#problems .notice").count()], ["Disconnected", 1]);
  await tab.unrouteAll({ behavior: "wait" });
  await tab.getByText("Running:").waitFor();
  await click("Go to failure");
  assert.deepEqual(noise.splice(0).filter((line) => !line.includes("403")), []);
});
