// The ten tasks of an operator, each within four clicks from the first page. They begin with the broken cluster, and run in order.
// VIEWER is the link of a user who may only read the namespace default.
import assert from "node:assert/strict";
import { test } from "node:test";
import { audit, auditLooks, useBrowser } from "./browser.js";
import { personAt } from "./person.js";

const open = useBrowser();
const mostClicks = 4;

/** Declares a task. Its function gets the page, and the only way to click. */
function task(name, perform, link) {
  test(name, async (t) => {
    const page = await open(t, link);
    let clicks = 0;
    const click = async (role, label, within = page) => {
      assert.ok(++clicks <= mostClicks, `${label} is click ${clicks}`);
      await within.getByRole(role, { name: label }).first().click();
    };
    const sees = (text, within = page) => within.getByText(text).first().waitFor();
    await perform({ page, click, sees, dialog: page.getByRole("dialog"), menu: page.getByRole("navigation", { name: "Pages" }) });
  });
}

task("see why a site fails", async ({ page, click, sees, menu }) => {
  await click("link", "Sites", menu);
  await click("link", /^blog$/, page.getByRole("table"));
  await sees(/localhost\/blog:3.*site\/blog/, page.getByRole("region", { name: "Why" }));
});

task("find why a pod is blocked and fix it", async ({ page, click, sees, dialog }) => {
  const problem = page.getByRole("article").filter({ hasText: /pod\/worker.*deleted deployment\/cache/ });
  await click("button", "Roll back", problem);
  await sees("peer rollback deployment/cache", dialog);
  await audit(page, "the dialog of a command");
  await click("button", "Run", dialog);
  await sees("Done", dialog);

  await page.keyboard.press("Escape");
  await sees(/^ready$/, page.getByRole("row", { name: /worker/ }));
  await problem.waitFor({ state: "detached" });
});

const markup = `<img src=x onerror="throw Error('markup')">`;

task("change a variable", async ({ page, click, sees, dialog }) => {
  await click("link", /^web$/);
  await click("link", "Variables");
  await page.getByRole("textbox", { name: "GREETING" }).fill(markup);
  await click("button", "Show the plan");
  await sees(`− "hello"`, dialog);
  await audit(page, "the dialog of a plan");
  await dialog.getByLabel("Note for the history").fill(markup);
  await click("button", "Apply", dialog);
  await sees("changed (revision 2)", dialog);
});

task("roll back", async ({ page, click, sees, dialog }) => {
  await click("link", /^web$/);
  await click("link", "History");
  await sees(markup, page.getByRole("article", { name: "Revision 2" }));
  await click("button", "Roll back to this", page.getByRole("article", { name: "Revision 1" }));
  await click("button", "Run", dialog);
  await sees("Done", dialog);

  await page.keyboard.press("Escape");
  await sees(`+ "hello"`, page.getByRole("article", { name: "Revision 3" }));
});

task("read logs", async ({ page, click, sees }) => {
  await click("link", /^web$/);
  await click("link", "Logs");
  const log = page.getByRole("log");
  for (const slot of [0, 1, 2]) await sees(new RegExp(`^web-\\w+-${slot}$`), log);

  await page.getByRole("searchbox", { name: "Filter" }).fill("listening");
  await page.keyboard.press("Enter");
  await log.getByText(/line \d+/).first().waitFor({ state: "detached" });
  await sees("listening", log);
});

/** Types a line into the terminal of db, and waits for a text. */
async function inDatabase(page, line, answer) {
  await page.locator(".xterm-rows").getByText("#").first().waitFor();
  await page.keyboard.type(`${line}\n`);
  await page.locator(".xterm-rows").getByText(answer).waitFor();
}

task("open a terminal", async ({ page, click, sees }) => {
  await click("link", /^db$/);
  await click("link", "Terminal");
  await inDatabase(page, "echo later >/data/note; echo $((6 * 7)) $(cat /data/note)", "42 later");

  await page.keyboard.type("exit 3\n");
  await sees("ended with exit code 3");
  await page.keyboard.press("Shift+Escape");
  assert.equal(await page.evaluate(() => document.activeElement.textContent), "Connect");
});

task("restore a volume", async ({ page, click, sees, dialog, menu }) => {
  await click("link", "Volumes", menu);
  await click("link", "db-0-data", page.getByRole("table"));
  await click("button", "Restore", page.getByRole("region", { name: "Earlier states" }).getByRole("row", { name: /backup/ }));
  await click("button", "Run", dialog);
  await sees("Done", dialog);

  await page.keyboard.press("Escape");
  await sees("set aside", page.getByRole("region", { name: "Data" }));
});

task("run a job", async ({ page, click, sees, dialog, menu }) => {
  await click("link", "Jobs", menu);
  await click("button", "Run now", page.getByRole("row", { name: /report/ }));
  await click("button", "Run", dialog);
  await sees("Done", dialog);

  await page.keyboard.press("Escape");
  await sees("succeeded", page.getByRole("row", { name: /report/ }));
});

task("be refused as a viewer", async ({ page, click, sees, dialog }) => {
  await sees("bob");
  await sees("job/report");
  await page.getByRole("searchbox").fill("salaries");
  await sees("Nothing matches");
  assert.doesNotMatch(await page.getByRole("main").innerText(), /payroll/);
  await page.getByRole("searchbox").clear();

  await click("link", /^web$/);
  await click("button", "Stop");
  await click("button", "Run", dialog);
  await sees("bob may not change objects", dialog);
  await sees("It failed", dialog);
}, process.env.VIEWER);

task("drain a machine", async ({ page, click, sees, dialog, menu }) => {
  const row = page.getByRole("row", { name: /m3/ });
  await click("link", "Machines", menu);
  await click("button", "Drain", row);
  await sees("machine/m3: changed", dialog);
  await click("button", "Run", dialog);
  await sees("Done", dialog);

  await page.keyboard.press("Escape");
  await sees("Resume", row);
  await sees(/^drain(ing|ed)$/, row);
});

/** Opens the history of a secret whose value has changed from the-old-token to the-new-token, and returns that revision. */
async function changeOfSecret(page) {
  const { click, sees } = personAt(page);
  await click("link", "Other objects");
  await click("link", "mail");
  await click("link", "History");

  const revision = page.getByRole("article", { name: "Revision 2" });
  await sees("+ (a secret value)", revision);
  return revision;
}

test("an admin reveals the values in a secret's history, and hides them again", async (t) => {
  const page = await open(t);
  const { click, sees, findsNowhere } = personAt(page);
  const revision = await changeOfSecret(page);
  await findsNowhere("-token");

  await click("button", "Reveal values", revision);
  await sees(`− "the-old-token"`, revision);
  await sees(`+ "the-new-token"`, revision);
  await sees("+ (a secret value)", page.getByRole("article", { name: "Revision 1" }));
  await auditLooks(page, "revealed values");

  await click("button", "Hide values", revision);
  await sees("+ (a secret value)", revision);
  await findsNowhere("-token");
});

test("a viewer cannot reveal the values in a secret's history", async (t) => {
  const page = await open(t, process.env.VIEWER);
  const { click, sees, findsNowhere } = personAt(page);
  const revision = await changeOfSecret(page);

  await click("button", "Reveal values", revision);
  await sees("bob may not reveal", revision);
  await sees("+ (a secret value)", revision);
  await findsNowhere("-token");
});

test("a lifecycle's graph does not grow with the window", async (t) => {
  const page = await open(t);
  await page.setViewportSize({ width: 1920, height: 800 });
  await page.evaluate(() => (location.hash = "#/Deployment/default/blog"));

  const graph = page.getByRole("region", { name: "Lifecycle of blog" }).getByRole("img");
  const [shown, drawn] = await graph.evaluate((svg) => [svg.clientWidth, svg.viewBox.baseVal.width]);
  assert.ok(shown <= Math.ceil(drawn), `the graph is ${shown} pixels wide; want at most ${drawn}`);
});

test("a link does not start a command", async (t) => {
  const page = await open(t);
  await page.getByText("Recent changes").waitFor();

  const linked = await page.context().newPage();
  const sockets = [];
  linked.on("websocket", (socket) => sockets.push(new URL(socket.url()).pathname));
  // The calls of a test count as a person's.
  await linked.addInitScript(() => Object.defineProperty(navigator.userActivation, "isActive", { value: false }));
  await linked.goto(`${new URL(page.url()).origin}/#/Deployment/default/db/terminal`);
  await linked.getByRole("button", { name: "Connect" }).waitFor();
  await linked.getByRole("link", { name: "History" }).click();
  await linked.getByText("Revision 1").waitFor();
  assert.deepEqual(sockets, ["/api/overview"]);
});

test("a command with quotes runs in a terminal, and ends with its tab", async (t) => {
  const page = await open(t);
  await page.getByRole("link", { name: "db", exact: true }).click();
  await page.getByRole("link", { name: "Terminal" }).click();
  await page.getByRole("textbox", { name: "Command" }).fill(`sh -c "echo 'it runs'; exec sleep 7707"`);
  await page.getByRole("button", { name: "Connect" }).click();
  await page.locator(".xterm-rows").getByText("it runs").waitFor();

  await page.getByRole("link", { name: "History" }).click();
  await page.getByRole("link", { name: "Terminal" }).click();
  await inDatabase(page, "while grep -qs '770[7]' /proc/[0-9]*/cmdline; do sleep 1; done; echo $((6 * 7)) ended", "42 ended");
});

test("a terminal that loads slowly does not take the focus from the command", async (t) => {
  const page = await open(t);
  const requested = new Promise((resolve) => page.route("**/xterm.js", resolve));
  await page.getByRole("link", { name: "db", exact: true }).click();
  await page.getByRole("link", { name: "Terminal" }).click();
  const command = page.getByRole("textbox", { name: "Command" });
  await command.fill("echo it");

  await (await requested).continue();
  await page.locator(".xterm-rows").getByText("#").waitFor();
  await page.keyboard.type(" runs");
  assert.equal(await command.inputValue(), "echo it runs");

  await command.fill("sh -c 'echo ready; read a; echo $((a * 7))'");
  await command.press("Enter");
  await page.locator(".xterm-rows").getByText("ready").waitFor();
  await page.keyboard.type("6\n");
  await page.locator(".xterm-rows").getByText("42").waitFor();
});

test("an edit overwrites nothing that its plan did not show", async (t) => {
  const pages = [await open(t), await open(t)];
  for (const [i, page] of pages.entries()) {
    await page.getByRole("link", { name: "web", exact: true }).click();
    await page.getByRole("link", { name: "Variables" }).click();
    await page.getByRole("textbox", { name: "LOG_LEVEL" }).fill(`level ${i}`);
    await page.getByRole("link", { name: "History" }).click(); // the draft stays
    await page.getByRole("link", { name: "Variables" }).click();
    await page.getByRole("button", { name: "Show the plan" }).click();
    await page.getByText(`+ "level ${i}"`).waitFor();
  }

  for (const [page, answer] of [[pages[0], "changed (revision"], [pages[1], "nothing was applied"]]) {
    await page.getByRole("button", { name: "Apply" }).click();
    await page.getByRole("dialog").getByText(answer).waitFor();
  }
  await pages[1].getByText(`− "level 0"`).waitFor();
});

task("edit a spec with the keyboard alone", async ({ page, sees, dialog }) => {
  await sees("Recent changes");
  await page.keyboard.press("/");
  await page.keyboard.type("deployment/blog\n");
  await page.getByRole("link", { name: "Spec", exact: true }).press("Enter");

  const editor = page.getByRole("textbox", { name: "Spec as YAML" });
  const spec = await editor.inputValue();
  await editor.fill(spec.replace("replicas", "replikas"));
  await editor.press("Control+Enter");
  await sees(/spec:\d+.*replikas/, dialog);
  await page.keyboard.press("Escape");

  await editor.fill(spec.replace("blog:3", "hello:1"));
  await editor.press("Control+Enter");
  await dialog.getByRole("button", { name: "Apply" }).press("Enter");
  await sees("changed (revision 2)", dialog);
});
