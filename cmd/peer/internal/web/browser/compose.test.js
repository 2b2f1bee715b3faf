// From an empty cluster to a served page, with a pasted Compose file. The tests run in order.
// The dashboard's process has a variable GREETING of its own.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { auditLooks, useBrowser } from "./browser.js";
import { personAt } from "./person.js";

const open = useBrowser();
const password = "correct-horse-battery";
const env = `TAG=1\nGREETING=welcome to the shop\nDB_PASSWORD=${password}\n`;
const web = `services:
  web:
    image: localhost/hello:\${TAG}
    env_file: .env
    environment: [GREETING]
    labels:
      traefik.http.routers.web.rule: Host(\`shop.example.com\`)
      traefik.http.services.web.loadbalancer.server.port: 8080
`;
const db = `  db:
    image: localhost/hello:1
    cpu_shares: 512
    volumes: [./data:/data]
`;

test("a Compose file with its .env becomes a served page", async (t) => {
  const page = await open(t);
  const { dialog, click, fill, plan, agree, sees, visit, findsNowhere } = personAt(page);
  await click("link", "paste a Compose file");
  await fill({ Project: "shop", "compose.yaml": web.replace(".env", fileURLToPath(import.meta.url)), ".env": env });
  await plan("compose.test.js was not pasted");
  await auditLooks(page, "refusal");
  await click("button", "Close");
  await page.locator("button:focus", { hasText: "Show the plan" }).waitFor();

  await fill({ "compose.yaml": web + db });
  await page.getByText("Options:").click();
  await auditLooks(page, "new compose");
  await plan("Create deployment/shop/web");
  await sees("services.db.cpu_shares", dialog);
  assert.ok(!(await dialog.textContent()).includes(password));
  await auditLooks(page, "plan of a project");
  await agree();

  await sees("Project shop");
  await sees(/^ready$/, page.getByRole("row", { name: /web/ }));
  await visit(/^http:\/\/shop\.example\.com/, "welcome to the shop");
  await click("link", "New");
  await sees("Only the image is required");
  await findsNowhere(password);
});

test("a service that has left the file stays until it is pruned", async (t) => {
  const page = await open(t);
  const { click, fill, plan, agree, sees } = personAt(page);
  await click("link", "New");
  await click("link", "Compose file");
  await fill({ "compose.yaml": `name: shop\n${web}`, ".env": env });
  await plan("deployment/shop/db is no longer in the files");
  await page.keyboard.press("Escape");

  await page.getByText("Options:").click();
  await page.getByRole("checkbox", { name: "Prune" }).check();
  await plan("Delete deployment/shop/db");
  await agree();
  await click("link", "Apps");
  await sees("Project shop");
  await page.getByRole("link", { name: "db", exact: true }).waitFor({ state: "detached" });
});

test("a project goes back to the revision before the pruning", async (t) => {
  const page = await open(t);
  const { dialog, click, sees } = personAt(page);
  await click("link", "shop");
  await sees("deployment/shop/db deleted", page.getByRole("article", { name: "Revision 2" }));
  await auditLooks(page, "project");

  await click("button", "Roll back to this", page.getByRole("article", { name: "Revision 1" }));
  await sees("Restore deployment/shop/db", dialog);
  await click("button", "Run", dialog);
  await sees("Done", dialog);
  await click("button", "Close", dialog);
  await sees("roll back to revision 1", page.getByRole("article", { name: "Revision 3" }));

  await click("link", "web");
  await click("link", "Logs");
  await sees("hello", page.getByRole("log"));
  await page.getByLabel("To", { exact: true }).fill("2020-01-01T00:00");
  await click("button", "Search");
  await sees("No line matches.");
  await page.getByLabel("To", { exact: true }).fill("2099-01-01T00:00");
  await click("button", "Search");
  await sees("hello", page.getByRole("log"));
  await sees("End of the range.");
  await auditLooks(page, "logs of a range");
});

test("a changed variable is revealed in the plan and in the project's revision", async (t) => {
  const page = await open(t);
  const { dialog, click, fill, plan, agree, sees, findsNowhere } = personAt(page);
  const changeOfWeb = (within) => within.getByRole("group").filter({ hasText: "deployment/shop/web" });
  await click("link", "New");
  await click("link", "Compose file");
  await fill({ "compose.yaml": `name: shop\n${web}${db}`, ".env": env.replace("welcome to the shop", "closed today") });
  await plan("Change deployment/shop/web");
  await findsNowhere("welcome to the shop");

  await click("button", "Reveal values", changeOfWeb(dialog));
  await sees(`− "welcome to the shop"`, dialog); // the cluster lacks the new value
  await auditLooks(page, "revealed plan");
  await agree();

  await click("link", "shop");
  const change = changeOfWeb(page.getByRole("article", { name: "Revision 4" }));
  await change.waitFor();
  await findsNowhere("closed today");
  await click("button", "Reveal values", change);
  await sees(`− "welcome to the shop"`, change);
  await sees(`+ "closed today"`, change);
  await findsNowhere(password);
});
