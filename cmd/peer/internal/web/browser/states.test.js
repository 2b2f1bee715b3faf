// Shows states that a lab can't produce at will. The tests stand in for the dashboard's server, and need no cluster.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { auditLooks, useBrowser } from "./browser.js";

const open = useBrowser();
const assets = fileURLToPath(new URL("../assets", import.meta.url));

const item = (kind, fields = {}) => ({
  key: { kind, namespace: "default", name: "web" }, rev: "1", fields, status: {}, verdict: "blocked", phase: "waiting", createdMs: "1",
});
const finding = (object, severity) => ({
  object: object.key, code: "Some", severity, rule: "it waits", remedy: "", command: "", sinceMs: "0", figures: {},
});

/** Opens a tab of an object. It returns the page, and a server whose calls fail if fails says so, and that can send on its streams. */
async function show(t, object, { tab = "", problems = [], pods = [], urls = [], steps = [], partial = false, fork } = {}) {
  const connected = {};
  const socketOf = (name) => new Promise((resolve) => (connected[name] = resolve));
  const sockets = { overview: socketOf("overview"), logs: socketOf("logs") };
  const answers = {
    session: { user: "ada", context: "" },
    status: { objects: [{ object, steps, findings: [], severity: "" }] },
    why: { verdict: "blocked", cause: finding(object, "critical"), findings: [], description: "" },
    history: { entries: [] },
    series: { startMs: "0", stepMs: "1", series: [], missing: {} },
  };

  let minutes = 0;
  const server = {
    partial,
    answers,
    fails: () => false,
    send: async (stream, message) => (await sockets[stream]).send(JSON.stringify(message)),
    tick: () => server.send("overview", {
      objects: server.partial ? [] : [{ object, severity: "", pods, urls, fork }],
      partial: server.partial, problems, machines: [], moreProblems: 0,
      view: { machine: "m1", timeMs: String(++minutes * 60e3), unreachable: [], voters: 1, majority: 1 },
    }),
  };
  const answer = (route) => {
    const { pathname } = new URL(route.request().url());
    const call = /^\/api\/(.*)/.exec(pathname)?.[1];
    if (!call) return route.fulfill({ path: assets + (pathname === "/" ? "/index.html" : pathname) });
    if (server.fails(call, route.request().postDataJSON())) return route.fulfill({ status: 503, json: { message: "no answer" } });
    return route.fulfill({ json: answers[call] });
  };

  const page = await open(t, `http://localhost/#/${object.key.kind}/default/web${tab}`, async (page) => {
    await page.route("**/*", answer);
    for (const [name, resolve] of Object.entries(connected)) await page.routeWebSocket(`**/api/${name}`, resolve);
  });
  await server.tick();
  return { page, server };
}

test("the list of apps gives the source and the end of a fork", async (t) => {
  const { page } = await show(t, item("Deployment"), { fork: { source: "shop", endsMs: String(3 * 86400e3 + 60e3) } });
  await page.evaluate(() => void (location.hash = "#/apps"));

  await page.locator("th", { hasText: "default fork of shop, ends in 3 days" }).waitFor();
});

for (const [intended, tone] of [[true, "idle"], [false, "critical"]]) {
  test(`a blocked object with ${intended ? "an intended" : "an unrelated"} notice is ${tone}`, async (t) => {
    const object = item("Deployment");
    const { page } = await show(t, object, { problems: [{ id: "a", finding: finding(object, "notice"), affected: 0, intended }] });

    assert.equal(await page.getByText("waiting", { exact: true }).getAttribute("class"), `badge ${tone}`);
    assert.match(await page.getByRole("region", { name: "Why" }).getByRole("article").getAttribute("class"), new RegExp(tone));
  });
}

for (const [verdict, first] of [["converged", "URLs"], ["progressing", "Lifecycle"]]) {
  test(`the page of an app that is ${verdict} leads with its ${first}`, async (t) => {
    const step = (name, requires) => ({ step: name, state: "done", requires });
    const { page } = await show(t, { ...item("Pod"), verdict }, { urls: ["*.example.com"], steps: [step("a", []), step("b", ["a"])] });

    await page.locator("section.card").first().and(page.getByRole("region", { name: first })).waitFor();
    assert.equal(await page.getByRole("region", { name: "URLs" }).getByRole("link").count(), 0);
  });
}

test("an app that scales by itself has no control for replicas", async (t) => {
  const { page } = await show(t, item("Deployment", { "spec.scale.max": "5" }));
  await page.getByText("automatic").waitFor();
  assert.equal(await page.getByRole("button", { name: "One more" }).count(), 0);
});

test("the first page has one problem for a cause, and folds a silenced one", async (t) => {
  const [object, site, job] = ["Deployment", "Site", "Job"].map((kind) => item(kind));
  const problem = (of, more) => ({ id: of.key.kind, finding: finding(of, "critical"), affected: 0, ...more });
  const problems = [problem(object, { effects: [problem(site)] }), problem(site), problem(job, { silenced: true })];
  const { page } = await show(t, object, { problems });
  await page.goto("http://localhost/#/");

  await page.getByText("1 silenced problem").waitFor();
  assert.match(await page.getByRole("article").textContent(), /deployment\/web.*Also affected: site\/web/);
  assert.equal(await page.getByText("1 problem", { exact: true }).count(), 1);
});

test("each machine's notice outlasts a flood of lines, until it is resolved", async (t) => {
  const { page, server } = await show(t, item("Deployment"), { tab: "/logs" });
  const say = (stream, machine, text, resolves) => server.send("logs", { timeNs: "0", stream, machine, line: btoa(text), resolves });

  for (const machine of ["m1", "m2", "m3"]) await say("notice", machine, `waiting for ${machine}`);
  await say("notice", "m2", "m2 is done", true);
  for (let n = 1; n <= 2001; n++) await say("stdout", "m2", `line ${n}`);

  await page.getByText("line 2001").waitFor();
  const shown = await page.locator("p.caution").allInnerTexts();
  assert.deepEqual(shown.map((text) => text.trim()), ["waiting for m1", "waiting for m3"]);
});

test("a time range includes its last minute, and says when it has more lines than the page", async (t) => {
  const { page } = await show(t, item("Deployment"), { tab: "/logs" });
  const requests = [];
  await page.routeWebSocket("**/api/logs", (socket) => socket.onMessage((request) => {
    requests.push(JSON.parse(request));
    for (let n = 0; n < requests.at(-1).tail; n++) socket.send(JSON.stringify({ timeNs: "0", stream: "stdout", line: btoa("hello") }));
    socket.send(JSON.stringify({ end: true }));
  }));

  await page.getByLabel("From", { exact: true }).fill("2030-01-02T14:00");
  await page.getByLabel("To", { exact: true }).fill("2030-01-02T14:05");
  await page.getByRole("button", { name: "Search" }).click();
  await page.getByText("End of the range.").waitFor();
  await page.getByText(/Only the last 2,?000 lines/).waitFor();

  const { sinceMs, untilMs, follow } = requests.at(-1);
  assert.deepEqual([sinceMs, untilMs, follow], [Date.parse("2030-01-02T14:00"), Date.parse("2030-01-02T14:06"), false]);
});

test("a line has its date, no escape sequences, and all its text on request", async (t) => {
  const { page, server } = await show(t, item("Deployment"), { tab: "/logs" });
  const timeNs = `${Date.UTC(2030, 2, 14, 12)}000000`;
  const sources = [{ stream: "stdout", machine: "m1" }];
  const say = (...texts) => server.send("logs", {
    batch: {
      sources, sourceOf: texts.map(() => 0), timesNs: texts.map(() => timeNs),
      lengths: texts.map((text) => text.length), text: btoa(texts.join("")),
    },
  });

  await say("\x1b[38:5:9mred\x1b(B\x1b[m \x1b]8;;https://example.com\x1b\\link\x1b]8;;\x07\r", `${"x".repeat(5000)} the end`);
  await page.getByText("red link", { exact: true }).waitFor();
  await page.getByRole("button", { name: "Show all" }).waitFor();
  assert.match(await page.getByRole("log").innerText(), /1[45] Mar/);
  assert.doesNotMatch(await page.getByRole("log").innerText(), /the end/);

  await page.getByRole("button", { name: "Show all" }).click();
  await page.getByText("the end").waitFor();
});

const pods = [{ verdict: "blocked", phase: "waiting", severity: "", revision: "1", count: 1, first: [{ name: "web-0", machine: "m1" }] }];

for (const [panel, object, fails] of [
  ["why", item("Deployment"), (call) => call === "why"],
  ["a pod's lifecycle", item("Deployment"), (call, request) => request.key?.kind === "Pod"],
  ["routes", item("Site", { "spec.to": `"web:http"` }), (call, request) => request.traffic],
]) {
  test(`the panel for ${panel} says that its data is old`, async (t) => {
    const { page, server } = await show(t, object, { pods: object.key.kind === "Site" ? [] : pods });
    await page.getByRole("region", { name: "Why" }).waitFor();

    server.fails = fails;
    await server.tick();
    await page.getByRole("alert").getByText("No answer").waitFor();
    await page.getByRole("region", { name: "Why" }).waitFor();
  });
}

for (const [kind, address, text] of [
  ["Config", "#/", "No apps yet"],
  ["Config", "#/apps", "No apps yet"],
  ["Deployment", "#/Deployment/default/web", "It has no pods now"],
  ["Deployment", "#/Deployment/default/web/terminal", "No pod runs"],
]) {
  test(`${address} says "${text}" only once the overview is complete`, async (t) => {
    const { page, server } = await show(t, item(kind), { partial: true });
    await page.getByRole("region", { name: "Why" }).waitFor();
    await page.evaluate((hash) => (location.hash = hash), address);
    await page.locator(".card", { hasText: "Loading…" }).or(page.getByText(text)).first().waitFor();
    assert.equal(await page.getByText(text).count(), 0);

    server.partial = false;
    await server.tick();
    await page.getByText(text).waitFor();
  });
}

const change = (kind, name, rev, old, value) => ({
  key: { kind, namespace: "default", name }, rev, change: name + rev, deletes: false, snapshots: [],
  diff: [{ path: "spec.containers.app.image", old, new: value }],
});
const revisions = [
  ["worked", change("Deployment", "web", "1", "", `"app:1"`)],
  ["undone", change("Deployment", "web", "2", `"app:1"`, `"app:2"`)],
  ["worked", change("Deployment", "web", "3", `"app:2"`, `"app:1"`)],
  ["failed", change("Deployment", "web", "4", `"app:1"`, `"app:3"`), change("Volume", "data", "1", "", `"x"`)],
  ["works", change("Deployment", "web", "5", `"app:3"`, `"app:4"`)],
].map(([outcome, ...changes], i) => ({
  number: i + 1, changeSet: `00000000000${i}`, author: "user:ada", timeMs: "1", message: `release ${i + 1}`, commit: "5f0c9a3b", outcome,
  failure: ["undone", "failed"].includes(outcome) ? "deployment/web crashes" : "", changes, newest: i === 4,
}));

async function showProject(t, history, allowed) {
  const { page, server } = await show(t, item("Deployment"));
  Object.assign(server.answers, { history, can: { allowed } });
  await Promise.all([page.waitForResponse("**/api/can"), page.getByRole("link", { name: "default" }).click()]);
  return page;
}

test("a project offers the earlier revisions that have not failed, and shows the changes first", async (t) => {
  const page = await showProject(t, { revisions }, true);
  const back = page.getByRole("button", { name: "Roll back to this" });
  await page.getByRole("article", { name: "Revision 2" }).getByText("failed, undone").waitFor();
  await back.first().waitFor();
  assert.deepEqual(await page.getByRole("article").filter({ has: back }).locator("b").allInnerTexts(), ["Revision 3", "Revision 1"]);
  await auditLooks(page, "revisions");

  await back.last().click();
  await page.getByRole("dialog").getByText("peer rollback project/default --to 000000000000").waitFor();
  const plan = await page.locator("dialog .plans").innerText();
  assert.equal(plan.replace(/\s+/g, " "), `Change deployment/web spec.containers.app.image − "app:4" + "app:1" Keep volume/data`);
  await auditLooks(page, "way back");
});

test("the way back says for how long a deleted secret returns", async (t) => {
  const secret = { ...change("Secret", "key", "1"), diff: [] };
  const history = [{ ...revisions[0], changes: [secret] }, { ...revisions[4], changes: [{ ...secret, change: "gone", deletes: true }] }];
  const page = await showProject(t, { revisions: history }, true);

  await page.getByRole("button", { name: "Roll back to this" }).click();
  await page.getByRole("dialog").getByText("Restore secret/key").waitFor();
  await page.getByRole("dialog").getByText("within 24 hours").waitFor();
});

test("a viewer is offered no way back", async (t) => {
  const page = await showProject(t, { revisions }, false);
  await page.getByRole("article", { name: "Revision 1" }).waitFor();
  assert.equal(await page.getByRole("button", { name: "Roll back to this" }).count(), 0);
});

test("a project's page says so if it has no revisions", async (t) => {
  const page = await showProject(t, { revisions: [], entries: [revisions[0].changes[0]] }, true);
  await page.getByText("No revisions to show").waitFor();
});
