// Measures the time from a click that injects a fault in `cargo lab play` until the frame that shows the new run, with and without
// hovering over the button first. `staff/ci/page/run --measure` calls it, with the path of the staff's `cargo lab`.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

import { launch } from "./browser.mjs";

const CLICKS = 15;
const HOVER_MS = 250;

/**
 * Runs in the page, and returns milliseconds.
 * @param {HTMLElement} button
 * @returns {Promise<number>}
 */
function timeClick(button) {
  const main = /** @type {HTMLElement} */ (document.querySelector("main"));
  const start = performance.now();
  return new Promise((done) => {
    const observer = new MutationObserver(() => {
      if (main.ariaBusy === "true") return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => done(performance.now() - start)));
    });
    observer.observe(main, { attributeFilter: ["aria-busy"] });
    button.click();
  });
}

/**
 * The median time that crashing a server takes, each time on a new page.
 * @param {import("playwright-core").Browser} browser
 * @param {string} url
 * @param {boolean} hovers
 */
async function medianTime(browser, url, hovers) {
  const times = [];
  for (let click = 0; click < CLICKS; click++) {
    const tab = await browser.newPage({ viewport: { width: 1440, height: 900 }, reducedMotion: "reduce" });
    await tab.goto(url);
    await tab.locator("main[aria-busy=false]").waitFor();
    await tab.getByRole("slider").click();
    const button = tab.getByRole("button", { name: /^Crash S\d$/ });
    if (hovers) await button.hover();
    await tab.waitForTimeout(HOVER_MS);
    times.push(await button.evaluate(timeClick));
    assert.equal(await tab.locator("#actions code").count(), 1);
    await tab.close();
  }
  return Math.round(times.sort((one, other) => one - other)[Math.floor(CLICKS / 2)]);
}

const host = spawn(process.argv[2], ["play", "--solution", "--no-open"], { stdio: ["ignore", "pipe", "inherit"], detached: true });
const browser = await launch();
try {
  const [line] = await Promise.race([once(createInterface(host.stdout), "line"), once(host, "exit")]);
  const url = String(line).match(/http:\S+/)?.[0] ?? assert.fail(`no URL, but ${line}`);
  const hovered = await medianTime(browser, url, true);
  const direct = await medianTime(browser, url, false);
  console.log(`an action takes ${hovered} ms after hovering for ${HOVER_MS} ms, and ${direct} ms without`);
} finally {
  // Like Ctrl-C, this signals the process group.
  if (host.pid && host.exitCode === null) process.kill(-host.pid, "SIGINT");
  await browser.close();
}
