// Tests of the book's animations, in both languages. `BOOK` is the folder that `cargo lab book` builds.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";

import { axeSource, launch } from "./browser.mjs";

/**
 * What each caption claims, so that a new recording cannot contradict it. A server is a follower (f), candidate (c),
 * leader (l) or down (d), with its term and its log. A command is its first letter, in upper case once applied.
 */
const STEPS = {
  "about/election": [
    "f0 f0 f0 f0 f0", "c1 f0 f0 f0 f0", "c1 f1 f1 f1 f1", "l1 f1 f1 f1 f1",
    "d1 f1 f1 f1 f1", "d1 f1 c2 f1 f1", "d1 f2 l2 f2 f2", "f2 f2 l2 f2 f2",
  ],
  "2b-log/replication": [
    "l1 f1 f1", "l1x f1 f1", "l1x f1x f1x", "l1X f1x f1x", "l1X f1X f1X", "l1Xy f1X d1X", "l1XY f1XY d1X", "l1XY f1XY f1XY",
  ],
  "2b-log/log-repair": ["l1A f1A f1A", "l1Abc f1A f1A", "l1Abc f2A l2A", "l1Abc f2AD l2AD", "l1Abc f2AD l2AD", "f2AD f2AD l2AD"],
  "2b-log/figure-8": [
    "l1 f1 f1 f1 f1", "l1x f1x f1 f1 f1", "d1x f2x f2 f2 l2", "d1x f2x f2 f2 l2y",
    "l3x f3x f3 f3 d2y", "l3x f3x f3x f3x d2y", "d3x f4x f4x f4x l4y", "d3x f4y f4y f4y l4y",
  ],
  "3a-service/lost-reply": ["l1a f1 f1", "l1A f1a f1a", "l1A f1A f1A", "l1Aa f1A f1A", "l1AA f1AA f1AA", "l1AA f1AA f1AA"],
  "3a-service/stale-read": ["l1U f1U f1U", "l1U f1U f1U", "l1U f2U l2U", "l1U f2UP l2UP", "l1U f2UP l2UP", "l1U f2UP l2UP"],
};

/** @type {import("playwright-core").Browser} */
let browser;
before(async () => { browser = await launch(); });
after(() => browser.close());

/**
 * @param {string} chapter
 * @param {import("playwright-core").BrowserContextOptions} [options]
 */
async function open(chapter, options) {
  const tab = await browser.newPage({ offline: true, ...options });
  await tab.goto(pathToFileURL(`${process.env.BOOK}/${chapter}.html`).href);
  return tab;
}

/** @param {Element} figure */
const summarize = (figure) => [...figure.querySelectorAll(".server")].map((server, id) => {
  const role = server.matches(".crashed") ? "d" : server.classList[1][0];
  const commands = [...figure.querySelectorAll(`tr:nth-child(${id + 2}) .entry span`)];
  const log = commands.map((one) => (one.closest(".applied") ? one.textContent?.toUpperCase() : one.textContent)?.[0]);
  return role + server.textContent?.match(/ (\d+)/)?.[1] + log.join("");
}).join(" ");

for (const [folder, next, colorScheme] of /** @type {const} */ ([["", "Next step", "light"], ["zh/", "下一步", "dark"]])) {
  for (const [path, steps] of Object.entries(STEPS)) {
    test(`${folder}${path} shows what its captions say, on a ${colorScheme} phone with reduced motion`, async () => {
      const [chapter, name] = path.split("/");
      const tab = await open(folder + chapter, { colorScheme, reducedMotion: "reduce", viewport: { width: 390, height: 844 } });
      const figure = tab.locator(`[data-src$="${name}.js"] figure`);
      await figure.waitFor();
      const captions = await figure.locator("li").allTextContents();
      assert.equal(captions.length, steps.length);
      for (const [step, state] of steps.entries()) {
        assert.equal(await figure.evaluate(summarize), state, captions[step]);
        assert.equal(await figure.locator("li:visible").textContent(), captions[step]);
        await figure.getByRole("button", { name: next }).click();
      }
      assert.equal(await figure.evaluate((one) => getComputedStyle(one).colorScheme), colorScheme);
      assert.equal(await figure.evaluate((one) => one.scrollWidth - one.clientWidth), 0);
      await tab.evaluate(axeSource);
      assert.deepEqual(await tab.evaluate("axe.run('figure').then(({ violations }) => violations.map((one) => one.id + one.nodes[0].html))"), []);
      await tab.close();
    });
  }
}

test("playback advances through the steps, and stops after the last", async () => {
  const figure = (await open("2b-log")).locator('[data-src$="log-repair.js"]');
  await figure.getByRole("button", { name: "Step 4" }).click();
  await figure.getByRole("button", { name: "Play" }).click();
  await figure.locator(".server.follower", { hasText: "S0" }).waitFor();
  assert.equal(await figure.getByRole("button", { name: "Pause" }).count(), 0);
});

test("an arrow key steps the animation that has the focus, and stays in the chapter", async () => {
  const figure = (await open("2b-log")).locator('[data-src$="log-repair.js"]');
  await figure.getByRole("button", { name: "Next step" }).press("ArrowRight");
  await figure.locator(".entry", { hasText: "c" }).waitFor();
  assert.match(figure.page().url(), /2b-log\.html$/);
});
