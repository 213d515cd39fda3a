// Measures the page for one minute of a busy cluster: its load time, the time from a click to the next frame, the time to
// list when its busiest line ran, and how smoothly it pans. Uses the median of three runs. `staff/ci/page/run --measure` calls it.
import { statSync } from "node:fs";

import { launch } from "./browser.mjs";

const FRAMES = 120;
const file = process.argv[2];
const median = (values) => values.sort((one, other) => one - other)[Math.floor(values.length / 2)];
const [opened, clicked, fluent, whole] = [[], [], [], []];
const listed = [];
for (let round = 0; round < 3; round++) {
  const browser = await launch();
  const tab = await browser.newPage({ viewport: { width: 1440, height: 1000 } });
  // The page's clock starts when navigation begins.
  await tab.addInitScript(() => {
    const look = () => requestAnimationFrame(() => {
      if (window.page) window.openedAfter = performance.now();
      else look();
    });
    look();
  });
  await tab.goto(`file://${file}`);
  await tab.waitForFunction(() => window.openedAfter);
  opened.push(await tab.evaluate(() => window.openedAfter));
  await tab.getByRole("slider").click();
  for (let count = 0; count < 5; count++) {
    clicked.push(await tab.getByLabel("Previous step").evaluate((button) => new Promise((done) => {
      const start = performance.now();
      button.click();
      requestAnimationFrame(() => setTimeout(() => done(performance.now() - start)));
    })));
  }
  listed.push(await tab.evaluate(() => new Promise((done) => {
    const { paths, path, lines } = page.run.execution.data;
    const counts = lines.map(() => 0);
    for (const number of path) for (const statement of paths[number][1]) counts[statement]++;
    const location = lines[counts.indexOf(Math.max(...counts))];
    const start = performance.now();
    page.dispatch({ type: "line", location });
    page.dispatch({ type: "listHits", location });
    requestAnimationFrame(() => setTimeout(() => done({ time: performance.now() - start, count: page.run.hits.of(location).length })));
  })));
  await tab.evaluate(() => page.dispatch({ type: "seek", time: page.time }));
  for (const key of ["v", "*"]) await tab.keyboard.press(key);
  // Pans slightly on each frame, first with the whole run on screen, then with a tenth of it.
  const pan = (frames) => new Promise((done) => {
    let [frame, start] = [0, performance.now()];
    const next = () => {
      page.diagram.pan(frame % 40 < 20 ? 0.01 : -0.01);
      frame += 1;
      if (frame < frames) requestAnimationFrame(next);
      else requestAnimationFrame(() => done((1000 * frames) / (performance.now() - start)));
    };
    requestAnimationFrame(next);
  });
  whole.push(await tab.evaluate(pan, FRAMES));
  await tab.evaluate(() => page.diagram.zoom(0.1));
  fluent.push(await tab.evaluate(pan, FRAMES));
  await browser.close();
}
const events = `${Math.round(statSync(file).size / 1000)} kB`;
console.log(`${events}, opens in ${Math.round(median(opened))} ms, steps in ${Math.round(median(clicked))} ms, lists ${listed[0].count} hits in ${Math.round(median(listed.map(({ time }) => time)))} ms, pans at ${median(whole).toFixed(0)} frames a second with the whole run on the screen, at ${median(fluent).toFixed(0)} with a tenth of it`);
