// Prints two median times, in milliseconds from the start of a navigation: until the first page has painted its first objects and
// problems, and until it has painted all. Each run has an empty cache.
import { launch } from "./browser.js";

const runs = 7;

/** Runs in the page. */
function watchForPaint() {
  const painted = (selector) => new Promise((resolve) => {
    const observer = new MutationObserver(() => {
      if (!document.querySelector(selector)) return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => resolve(performance.now()))); // the timer fires after the frame
    });
    observer.observe(document, { childList: true, subtree: true, attributes: true });
  });
  window.painted = Promise.all([painted(".tiles"), painted(".heading .badge:not(.busy)")]);
}

const browser = await launch();
const times = [];
for (let run = 0; run < runs; run++) {
  const page = await browser.newPage();
  await page.addInitScript(watchForPaint);
  await page.goto(process.env.DASHBOARD);
  times.push(await page.evaluate(() => window.painted));
  await page.waitForTimeout(2000); // the other questions of this page must not delay the next one
  await page.close();
}
await browser.close();

const median = (list) => list.sort((a, b) => a - b)[Math.floor(runs / 2)];
console.log(median(times.map(([first]) => first)), median(times.map(([, all]) => all)));
