// Opens pages in Chromium, and records unwanted console output and network requests.
import { createRequire } from "node:module";

const require = createRequire(`${process.env.NODE_PATH}/`);
/** @type {typeof import("playwright-core")} */
const { chromium } = require("playwright-core");

export const axeSource = require("axe-core").source;

export const launch = () => chromium.launch({ executablePath: process.env.CHROMIUM });

/**
 * Opens a page. `noise` lists its console output and its network requests.
 * @param {import("playwright-core").Browser} browser
 * @param {string} file
 * @param {{width?: number, height?: number, scheme?: "light" | "dark", hash?: string}} options
 */
export async function open(browser, file, { width = 1440, height = 1000, scheme = "light", hash = "" } = {}) {
  const context = await browser.newContext({ viewport: { width, height }, colorScheme: scheme, reducedMotion: "reduce" });
  const tab = await context.newPage();
  /** @type {string[]} */
  const noise = [];
  tab.on("console", (message) => noise.push(message.text()));
  tab.on("pageerror", (error) => noise.push(error.message));
  tab.on("request", (request) => {
    if (!request.url().startsWith(`file://${file}`)) noise.push(`requested ${request.url()}`);
  });
  await tab.goto(`file://${file}${hash}`);
  await tab.waitForFunction(() => Reflect.get(window, "page"), null, { timeout: 5000 }).catch(() => {
    throw new Error(`the page does not open: ${noise.join("; ")}`);
  });
  await settled(tab);
  return { tab, noise };
}

/**
 * Waits until the page has finished rendering.
 * @param {import("playwright-core").Page} tab
 */
export const settled = (tab) => tab.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
