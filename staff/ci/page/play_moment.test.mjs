// Tests that the debugger's panes show one moment, and that code and variables have room on a small laptop.
import assert from "node:assert/strict";
import { test } from "node:test";

import { click, play, press, tab } from "./play_driver.mjs";

/** The service stops taking snapshots, and the test notices that seconds later. */
const LATE_FAILURE = ["3b::snapshot_at_limit", "--seed", "1", "--bug", "U18"];

/** The service locks its state twice. */
const DEADLOCK = ["3b::snapshot_at_limit", "--seed", "1", "--bug", "F30"];

/** `term_at`, which has several callers, underflows at index 0. */
const UNDERFLOW = ["2b::vote_restriction", "--seed", "1", "--bug", "E47"];

const FAILURES = { 2: UNDERFLOW, 3: LATE_FAILURE, 4: ["4b::old_delete_ignored", "--seed", "1", "--bug", "W29"] };

/** @param {string[]} words */
async function playOnLaptop(words) {
  await play(words);
  await tab.setViewportSize({ width: 1366, height: 700 });
  await press("Shift+X");
}

/** @param {string} part */
const box = async (part) => (await tab.locator(part).first().boundingBox()) ?? assert.fail(`${part} is hidden`);

/** @param {string} part */
const secondsIn = async (part) => Number((await tab.innerText(part)).match(/(\d+\.\d+) s/)?.[1]);

const sliderSeconds = async () => Number(await tab.getByRole("slider").inputValue()) / 1e6;

for (const [lab, words] of Object.entries(FAILURES)) {
  test(`in lab ${lab}, the page opens at one moment, with the variables of the server whose code it shows`, async () => {
    await play(words);
    await tab.setViewportSize({ width: 1366, height: 700 });
    const server = await tab.innerText("#nodes [aria-pressed=true]");
    assert.ok((await tab.innerText("#source h2")).startsWith(`${server} at `));
    const [pane, value] = [await box("#state"), await box("#variables .value")];
    assert.ok(value.y >= pane.y && value.y + value.height <= pane.y + pane.height, "a variable is visible");
    const code = await secondsIn("#source h2");
    for (const time of [await secondsIn("#clock"), await sliderSeconds()]) assert.ok(Math.abs(time - code) < 0.001, `${time} and ${code}`);
    assert.ok(await tab.isHidden("#waits"));
  });
}

test("a failure long after its code has its own moment, and both survive a reload", async () => {
  await playOnLaptop(LATE_FAILURE);
  const [code, failure] = [await sliderSeconds(), await secondsIn("#verdict")];
  assert.ok(code < failure - 0.1);
  await click("Go to failure");
  assert.deepEqual([await sliderSeconds(), await tab.isHidden("#source")], [failure, true]);
  for (const [time, address] of /** @type {const} */ ([[failure, /^(?!.*code=).*#view/], [code, /code=failure/]])) {
    await tab.waitForURL(address);
    await tab.reload();
    await tab.locator("main.ready[aria-busy=false]").waitFor();
    assert.equal(await sliderSeconds(), time);
    await click("Go to code");
  }
});

test("the thread whose code is shown is running, not waiting", async () => {
  await playOnLaptop(LATE_FAILURE);
  await tab.click("#threads summary");
  const thread = (await tab.innerText("#stack .row small")).replace("thread: ", "");
  const rows = tab.locator("#waits li", { has: tab.getByText(thread, { exact: true }) });
  assert.match(await rows.innerText(), /running, and then waiting for a message/);
});

test("a deadlock opens with its threads", async () => {
  await playOnLaptop(DEADLOCK);
  await click("Go to failure");
  assert.match(await tab.innerText("#waits"), /held by/);
});

test("the variables stay in place while the call stack changes", async () => {
  await playOnLaptop(UNDERFLOW);
  const before = [await box("#inspector"), (await box("#variables")).y];
  await press("u", "u", "u");
  assert.equal(await tab.locator("#stack li").count(), 1);
  assert.deepEqual([await box("#inspector"), (await box("#variables")).y], before);
});

test("a clicked line stays in view with the lines after it", async () => {
  await playOnLaptop(UNDERFLOW);
  const before = await box(".listing");
  await tab.mouse.click(before.x + 100, before.y + before.height - 20);
  const [pane, line] = [await box(".listing"), await box("[data-listed]")];
  assert.ok(line.y - pane.y > 40 && pane.y + pane.height - line.y > 55, JSON.stringify([pane, line]));
});

test("the logs have the selected server's last entry, and a scripted server's log is unknown", async () => {
  await playOnLaptop(LATE_FAILURE);
  /** @param {string} server */
  const row = (server) => tab.locator(`#logs tr:has(th b:text-is("${server}"))`);
  assert.ok((await row("S0").locator("button.entry").count()) > 0);
  assert.equal(await row("S1").locator(".entry:not(.unknown, button)").count(), 0);
  assert.ok((await row("S1").locator(".unknown").count()) > 0);
  const first = await tab.evaluate(`{
    const [own, ...others] = page.state.servers;
    const servers = [{ ...own, last: 1, applied: 0 }, ...others.map((one) => ({ ...one, last: 50 }))];
    page.logs.draw(page.run, { ...page.state, servers }, { node: own.node, index: 0 });
    page.logs.table.rows[0].cells[1].textContent;
  }`);
  assert.equal(first, "1", "the others' logs are longer");
});
