// Opens the dashboard in Chromium. The tests in test/e2e/dashboard_test.go provide a lab, and these variables:
//
//   DASHBOARD    the link that `peer dashboard` has printed
//   MACHINE      optionally, the IPv4 address that the names below example.com lead to
//   SCREENSHOTS  optionally, a directory for a picture of each page
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before } from "node:test";
import axe from "axe-core";
import { chromium } from "playwright-core";

const patience = 90e3;

export function launch() {
  const executablePath = process.env.CHROMIUM ?? execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim();
  const hosts = process.env.MACHINE ? [`--host-resolver-rules=MAP *.example.com ${process.env.MACHINE}`, "--no-proxy-server"] : [];
  return chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-quic", ...hosts] });
}

/** Starts a browser for the tests of a file, and returns the function that opens a page for one test. prepare gets it first. */
export function useBrowser() {
  let browser;
  before(async () => (browser = await launch()));
  after(() => browser.close());

  return async (t, link = process.env.DASHBOARD, prepare = undefined) => {
    const context = await browser.newContext({ viewport: { width: 1280, height: 800 } });
    const page = await context.newPage();
    page.setDefaultTimeout(patience);

    const faults = [];
    page.on("pageerror", (error) => faults.push(error.message));
    page.on("console", (message) => /Content Security Policy/.test(message.text()) && faults.push(message.text()));
    page.on("request", (request) => !request.url().startsWith(new URL(link).origin) && faults.push(`a request for ${request.url()}`));
    t.after(async () => {
      if (t.passed === false) t.diagnostic(`the page shows: ${await page.locator("body").innerText()}`);
      await screenshot(page, `after ${t.name}`);
      await context.close();
      assert.deepEqual(faults, []);
    });

    await prepare?.(page);
    await page.goto(link);
    return page;
  };
}

export async function screenshot(page, name, fullPage = true) {
  if (!process.env.SCREENSHOTS) return;
  await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name.replace(/\W+/g, "-")}.png`, fullPage });
}

/** Fails if axe finds a violation, or the page is wider than its window. */
export async function audit(page, name) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ["violations"] }));
  const found = violations.flatMap((v) => v.nodes.map((node) => `${v.id}: ${node.html.slice(0, 120)}: ${node.failureSummary}`));

  if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) found.push("the page scrolls sideways");
  assert.deepEqual(found, [], name);
}

const looks = {
  narrow: { colorScheme: "light", width: 380 },
  dark: { colorScheme: "dark", width: 1280 },
  light: { colorScheme: "light", width: 1280 },
};

/** Audits a page in a narrow window and in both themes. */
export async function auditLooks(page, name) {
  for (const [look, { colorScheme, width }] of Object.entries(looks)) {
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    await page.setViewportSize({ width, height: 800 });
    await screenshot(page, `${name} ${look}`);
    await audit(page, `${name}, ${look}`);
  }
}
