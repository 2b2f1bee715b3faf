// Visits each page. The variable STATE says whether the cluster is empty, healthy or broken.
import assert from "node:assert/strict";
import { test } from "node:test";
import { audit, auditLooks, useBrowser } from "./browser.js";

const open = useBrowser();
const state = process.env.STATE;

const web = "Deployment/default/web";

/** The pages of each state, each with a text that shows that it is complete. */
const pages = {
  empty: {
    "": "No apps yet", apps: "No apps yet", jobs: "No jobs yet", sites: "No sites yet", volumes: "No volumes yet",
    other: "No other objects yet", "new/specs": "lists the fields", "new/secret": "Enter the value",
    "Deployment/default/gone": "deployment/gone does not exist",
  },
  healthy: {
    "": "Processor", apps: "3/3", jobs: "Run now", sites: "shop.example.com", volumes: "db-0-data", machines: "Drain", other: "Secret",
    [web]: "Processor", [`${web}/logs`]: "hello: line", [`${web}/variables`]: "LOG_LEVEL", [`${web}/history`]: "Revision 1",
    [`${web}/edit`]: "Show the plan", "Deployment/default/db/terminal": "Connect", "Job/default/report": "It has not run yet",
    "Site/default/shop": "web:http", "Volume/default/db-0-data": "Restore", "Machine/-/m1": "Capacity",
  },
  broken: {
    "": "peer rollback deployment/cache", apps: "0/2", "Deployment/default/blog": "Lifecycle of blog", "Site/default/blog": "was not found",
    "Pod/default/worker": "peer rollback deployment/cache",
  },
}[state];

test(`each page of the ${state} cluster is accessible`, async (t) => {
  const page = await open(t);
  await page.getByRole("heading", { name: "Overview" }).waitFor();

  for (const [address, text] of Object.entries(pages)) {
    await page.evaluate((hash) => (location.hash = hash), `#/${address}`);
    await page.getByRole("main").getByText(text).first().waitFor();
    await page.getByText("Loading…").first().waitFor({ state: "detached" });
    await auditLooks(page, `${state} ${address || "overview"}`);
  }
});

test("a page without the token shows nothing of the cluster", async (t) => {
  const page = await open(t, `${new URL(process.env.DASHBOARD).origin}/#token=WRONG`);
  await page.getByText("This page needs its link").waitFor();
  assert.doesNotMatch(await page.locator("body").innerText(), /m1/);
  await audit(page, "locked");
});
