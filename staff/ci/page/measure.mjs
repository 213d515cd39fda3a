// Measures the page for one minute of a busy cluster: its load time, and how smoothly it pans. Uses the median of
// three runs. `staff/ci/page/run --measure` calls it.
import { statSync } from "node:fs";

import { launch } from "./browser.mjs";

const FRAMES = 120;
const file = process.argv[2];
const median = (values) => values.sort((one, other) => one - other)[Math.floor(values.length / 2)];
const [opened, fluent, whole] = [[], [], []];
for (let round = 0; round < 3; round++) {
  const browser = await launch();
  const tab = await browser.newPage({ viewport: { width: 1440, height: 1000 } });
  // The page's clock starts when navigation begins.
  await tab.addInitScript(() => {
    const look = () => requestAnimationFrame(() => {
      if (window.page?.lanes.drawn > 0) window.openedAfter = performance.now();
      else look();
    });
    look();
  });
  await tab.goto(`file://${file}`);
  await tab.waitForFunction(() => window.openedAfter);
  opened.push(await tab.evaluate(() => window.openedAfter));
  // Pans slightly on each frame, first with the whole run on screen, then with a tenth of it.
  const pan = (frames) => new Promise((done) => {
    let [frame, start] = [0, performance.now()];
    const next = () => {
      page.pan(frame % 40 < 20 ? 0.01 : -0.01);
      frame += 1;
      if (frame < frames) requestAnimationFrame(next);
      else requestAnimationFrame(() => done((1000 * frames) / (performance.now() - start)));
    };
    requestAnimationFrame(next);
  });
  whole.push(await tab.evaluate(pan, FRAMES));
  await tab.evaluate(() => page.zoom(0.1));
  fluent.push(await tab.evaluate(pan, FRAMES));
  await browser.close();
}
const events = `${Math.round(statSync(file).size / 1000)} kB`;
console.log(`${events}, opens in ${Math.round(median(opened))} ms, pans at ${median(whole).toFixed(0)} frames a second with the whole run on the screen, at ${median(fluent).toFixed(0)} with a tenth of it`);
