// Starts `cargo lab play`, and operates its page for the tests. `LAB` is the staff's `cargo lab`.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { after, afterEach, before } from "node:test";

import { axeSource, launch, settled } from "./browser.mjs";

export const LAB = process.env.LAB ?? assert.fail("LAB is not set");

/** @type {import("playwright-core").Browser} */
let browser;
/** @type {import("playwright-core").Page} */
export let tab;
/** @type {Map<string, string>} */
const urls = new Map();
/** @type {import("node:child_process").ChildProcess[]} */
const hosts = [];
/** @type {string[]} */
export const noise = [];

before(async () => {
  browser = await launch();
});

afterEach(async () => {
  await tab.unrouteAll({ behavior: "wait" });
  await tab.context().close();
  assert.deepEqual(noise.splice(0), []);
});

after(async () => {
  await browser.close();
  // Like Ctrl-C, this signals the process group.
  for (const { pid, exitCode } of hosts) if (pid && exitCode === null) process.kill(-pid, "SIGINT");
});

/**
 * Opens a new tab on `cargo lab play` with these arguments. With reduced motion, the page opens paused.
 * @param {string[]} words
 */
export async function play(words, cwd = ".") {
  if (!urls.has(String(words))) {
    // Another kit has its own target folder.
    const env = { ...process.env, ...(cwd !== "." && { CARGO_TARGET_DIR: undefined }) };
    const host = spawn(LAB, ["play", ...words, "--no-open"], { cwd, env, stdio: ["ignore", "pipe", "inherit"], detached: true });
    hosts.push(host);
    const [line] = await Promise.race([once(createInterface(host.stdout), "line"), once(host, "exit")]);
    urls.set(String(words), String(line).match(/http:\S+/)?.[0] ?? assert.fail(`no URL, but ${line}`));
  }
  await visit(urls.get(String(words)) ?? "");
}

/** @param {string} url */
export async function visit(url) {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, reducedMotion: "reduce" });
  context.on("console", (message) => noise.push(message.text()));
  context.on("weberror", (error) => noise.push(error.error().message));
  tab = await context.newPage();
  await tab.goto(url);
  await idle();
}

export const idle = () => tab.locator("main[aria-busy=false]").waitFor();
export const leaders = () => tab.locator(".server.leader .name").allTextContents();
export const actions = () => tab.locator("#actions code").allTextContents();
export const verdict = () => tab.locator("#result").innerText();

/** @param {string} server */
export const log = (server) =>
  tab.locator(`#logs tr:has(th b:text-is("${server}")) [title]`).evaluateAll((all) => all.map((one) => one.getAttribute("title")).join("; "));

/** @param {string[]} names */
export async function click(...names) {
  for (const name of names) {
    await tab.getByRole("button", { name, exact: true }).click();
    await idle();
  }
}

/** @param {string[]} keys */
export async function press(...keys) {
  for (const key of keys) {
    await tab.keyboard.press(key);
    await idle();
  }
}

/** @param {() => Promise<unknown>} condition */
export async function stepUntil(condition, step = () => click("Next step")) {
  for (let steps = 0; !(await condition()); steps++) {
    assert.ok(steps < 100, `never true: ${condition}`);
    await step();
  }
}

/** Steps until a server other than `old` is leader, and selects it. */
export async function nextLeader(old = "") {
  const find = async () => (await leaders()).find((name) => name !== old) ?? "";
  await stepUntil(find);
  const leader = await find();
  await tab.locator(".server", { hasText: leader }).click();
  return leader;
}

/** @param {string} lines */
export async function load(lines) {
  const [chooser] = await Promise.all([tab.waitForEvent("filechooser"), click("Open")]);
  const file = { name: "test.scenario", mimeType: "text/plain", buffer: Buffer.from(`raftlab scenario 1\n${lines}\n`) };
  await Promise.all([tab.waitForResponse("**/run"), chooser.setFiles(file)]);
  await idle();
}

export async function assertAccessible() {
  await tab.evaluate(axeSource);
  for (const [width, colorScheme] of /** @type {const} */ ([[1440, "light"], [360, "dark"]])) {
    await tab.setViewportSize({ width, height: 900 });
    await tab.emulateMedia({ colorScheme });
    await settled(tab);
    assert.deepEqual(await tab.evaluate("axe.run().then(({ violations }) => violations.map((one) => one.id + one.nodes[0].html))"), []);
    assert.equal(await tab.evaluate(() => document.documentElement.scrollWidth), width);
  }
}
