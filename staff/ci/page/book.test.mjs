// Tests of the book that `cargo lab book` builds, in English and in Chinese. `staff/ci/page/run --book` calls them.
import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { after, before, test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";

import { launch } from "./browser.mjs";

const book = `${process.env.BOOK}/`;
const NOT_CHAPTERS = ["404.html", "print.html", "toc.html"];
const chaptersIn = (folder) =>
  readdirSync(folder).filter((name) => name.endsWith(".html") && !NOT_CHAPTERS.includes(name)).map((name) => folder + name);
const chapters = [...chaptersIn(book), ...chaptersIn(`${book}zh/`)];

let browser;
before(async () => { browser = await launch(); });
after(() => browser.close());

async function open(file, { width = 1200 } = {}) {
  const context = await browser.newContext({ viewport: { width, height: 900 } });
  const tab = await context.newPage();
  const noise = [];
  tab.on("console", (message) => noise.push(message.text()));
  tab.on("pageerror", (error) => noise.push(error.message));
  await tab.goto(pathToFileURL(file).href);
  return { tab, noise };
}

test("every chapter opens, loads its images, and fits a phone screen", async () => {
  assert.ok(chapters.length >= 40, chapters.join("\n"));
  const { tab, noise } = await open(chapters[0], { width: 400 });
  for (const file of chapters) {
    await tab.goto(pathToFileURL(file).href);
    const seen = await tab.evaluate(() => ({
      missing: [...document.images].filter((image) => image.naturalWidth === 0).map((image) => image.src),
      tooWide: document.documentElement.scrollWidth - innerWidth,
      stars: document.querySelector("main").innerText.match(/.{0,20}\*\*.{0,20}/)?.[0],
    }));
    assert.deepEqual(noise, [], file);
    assert.deepEqual(seen.missing, [], file);
    assert.ok(seen.tooWide <= 0, `${file} is ${seen.tooWide} pixels wider than a phone`);
    assert.equal(seen.stars, undefined, file);
  }
});

test("on a phone, the text in every picture is at least 9 pixels high", async () => {
  const { tab } = await open(chapters[0], { width: 390 });
  for (const file of chapters) {
    await tab.goto(pathToFileURL(file).href);
    await tab.locator("details").evaluateAll((all) => all.forEach((one) => one.setAttribute("open", "")));
    // From 0.5.4 on, mdBook adds a hidden copy of each picture, for zooming.
    const images = await tab.locator(":not(.img-wrapper) > img").evaluateAll((all) => all.map((image) => ({ src: image.src, width: Math.round(image.getBoundingClientRect().width) })));
    for (const { src, width } of images) {
      const [, units, font] = readFileSync(new URL(src), "utf8").match(/viewBox="\S+ \S+ (\S+) [^>]*font-size="(\d+)"/) ?? [];
      assert.ok((Number(font) * width) / Number(units) >= 9, `${file}: ${src} is ${width} pixels wide`);
    }
  }
});

test("every link leads to a page that has its anchor", async () => {
  const anchors = new Map();
  const { tab } = await open(chapters[0]);
  for (const file of chapters) {
    await tab.goto(pathToFileURL(file).href);
    const links = await tab.evaluate(() => [...document.querySelectorAll("main a[href]")].map((link) => link.href));
    for (const link of links.filter((link) => link.startsWith("file:"))) {
      const url = new URL(link);
      const target = fileURLToPath(url.href.split("#")[0]);
      // Links to files of the kit, such as the table of bugs, work only when the Markdown is read directly.
      if (!target.startsWith(book)) continue;
      assert.ok(existsSync(target), `${file}: ${link}`);
      if (!anchors.has(target)) anchors.set(target, readFileSync(target, "utf8"));
      const anchor = decodeURIComponent(url.hash.slice(1));
      assert.ok(!anchor || anchors.get(target).includes(`id="${anchor}"`), `${file}: ${link}`);
    }
  }
});

test("a search finds Chinese words", async () => {
  const { tab } = await open(`${book}zh/index.html`);
  await tab.keyboard.press("s");
  const search = tab.getByPlaceholder("搜索本书……");
  const expected = {
    "领导者": "2a-election", "任期": "2a-election", "选举定时器": "2a-election", "选票瓜分": "glossary", "心跳": "2a-election",
    "日志": "2b-log", "提交": "2b-log", "图 8": "2b-log", "持久化": "2c-persistence", "崩溃 选票": "2c-persistence",
    "快照": "2d-snapshots", "线性一致": "consistency", "最终一致性": "consistency", "陈旧读": "glossary", "会话": "3a-service",
    "脑裂": "replication", "条件变量": "threads", "死锁": "threads", "种子": "0-setup", "election_timer 任期": "2a-election",
  };
  for (const [words, page] of Object.entries(expected)) {
    await search.fill(words);
    await search.press("End");
    const found = tab.locator("#mdbook-searchresults a");
    await tab.waitForFunction((words) => document.getElementById("mdbook-searchresults-header").textContent.includes(words), words);
    const pages = await found.evaluateAll((links) => links.map((link) => link.href));
    assert.ok(pages.some((link) => link.includes(`/${page}.html`)), `${words}: ${pages.join(" ") || "nothing"}`);
  }
  await search.fill("没有这样的词");
  await search.press("End");
  await tab.getByText("没有找到“没有这样的词”").waitFor();
  await tab.context().close();
});
