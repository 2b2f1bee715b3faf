// From an empty cluster to a served page, with the form. The tests run in order. The user's default namespace is team.
import assert from "node:assert/strict";
import { test } from "node:test";
import { audit, auditLooks, useBrowser } from "./browser.js";
import { personAt } from "./person.js";

const open = useBrowser();
const [url, password] = [/^http:\/\/hello\.example\.com/, "correct-horse-battery"];

test("an image becomes a served page without YAML", async (t) => {
  const page = await open(t);
  const { dialog, click, fill, plan, agree, sees, visit, findsNowhere } = personAt(page);
  await click("link", "Run an image");
  await fill({
    Image: "localhost/hello:1", Project: "default", Port: "8080", "Host name": "hello example", Volume: "/data",
    Variables: `GREETING=good morning\nDB_PASSWORD=${password}`,
  });
  await plan(/Host name: /);
  await click("button", "Close");

  await fill({ "Host name": "hello.example.com" });
  await auditLooks(page, "new image");
  await plan("Create site/hello");
  assert.ok(!(await dialog.textContent()).includes(password));
  await sees("(a secret value)", dialog);
  await auditLooks(page, "plan of an image");
  await agree();

  await sees(/^ready$/, page.locator(".heading"));
  await visit(url, "good morning");
  await click("link", "Volumes");
  await click("link", "New");
  await sees("lists the fields");
  await findsNowhere(password);
  await click("link", "Volumes");
  await sees("hello-0-data");
});

test("the form overwrites no app, and begins in the user's namespace", async (t) => {
  const { dialog, click, fill, plan, agree } = personAt(await open(t));
  await click("link", "New");
  await fill({ Image: "localhost/hello:1", Project: "default" });
  await plan(/deployment\/hello already exists/i);
  assert.equal(await dialog.getByRole("button", { name: "Apply" }).count(), 0);
  await click("button", "Close");

  await fill({ Project: "" });
  await plan("Create deployment/team/hello");
  await agree();
});

test("replicas and edits reach the app that is shown, and not its namesake", async (t) => {
  const page = await open(t);
  const { click, sees, field, plan, agree } = personAt(page);
  const project = (name) => page.getByRole("rowgroup").filter({ hasText: `Project ${name}` });
  await click("link", "Apps");
  await click("button", "One more", project("team"));
  await agree();
  await sees("2/2", project("team"));
  await sees("1/1", project("default"));

  await project("team").getByRole("textbox").fill("1");
  await page.keyboard.press("Enter");
  await sees("Scale team/hello from 2 to 1");
  await agree();
  await sees("1/1", project("team"));

  await click("link", "hello", project("default"));
  await click("link", "Spec");
  const editor = field("Spec as YAML");
  await editor.fill((await editor.inputValue()).replace("good morning", () => "${secret/hello-variables:DB_PASSWORD}"));
  await plan("Change deployment/hello");
  await agree();
});

test("a secret's new value reaches the app, and does not stay in the browser", async (t) => {
  const page = await open(t);
  const { click, sees, fill, agree, visit, field, findsNowhere } = personAt(page);
  const value = "a-new-password";
  await click("link", "New");
  await click("link", "Secret");
  await fill({ Secret: "mail", "Name of the value": "token" });
  await click("button", "Enter the value");
  await fill({ "Value of token": value });
  await agree();

  await click("link", "Other objects");
  await sees("mail", page.getByRole("table"));
  await click("link", "hello-variables");
  await sees("DB_PASSWORD", page.getByRole("table"));
  await auditLooks(page, "secret");
  await click("button", "Set");
  await fill({ "Value of DB_PASSWORD": value });
  await agree();

  await click("link", "Spec");
  await fill({ "Spec as YAML": `kind: Secret\nspec: {values: {a: ${value}}}` });
  await click("link", "History");
  await sees("Revision 2");
  await click("link", "Spec");
  await field("Spec as YAML").waitFor();
  await findsNowhere(value);

  await click("link", "Apps");
  await visit(url, value);
});

test("a deleted app shows its leftovers, and the form uses them again", async (t) => {
  const page = await open(t);
  const { dialog, click, sees, fill, plan, agree, visit } = personAt(page);
  await click("link", "Apps");
  await click("link", "hello");
  await click("button", "Delete");
  await agree();
  for (const key of ["site/hello", "secret/hello-variables", "volume/hello-0-data"]) await sees(key, page.getByRole("table"));
  await audit(page, "leftovers");

  await click("link", "Apps");
  await click("link", "New");
  await fill({
    Image: "localhost/hello:1", Project: "default", Port: "8080", "Host name": "again.example.com", Volume: "/data",
    Variables: `DB_PASSWORD="${password}"\nGREETING=back with ${password}`,
  });
  await plan("Change site/hello");
  await sees("continues with the data in volume/hello-0-data", dialog);
  assert.ok(!(await dialog.textContent()).includes(password));
  await agree();
  await visit(/^http:\/\/again\.example\.com/, `back with ${password}`);
});

test("a Compose file and specs without a project go to the user's namespace", async (t) => {
  const { click, fill, plan } = personAt(await open(t));
  await click("link", "New");
  await click("link", "Compose file");
  await fill({ "compose.yaml": "services: {web: {image: web}}" });
  await plan("Create deployment/team/web");
  await click("button", "Cancel");

  await click("link", "Specs");
  await fill({ "Spec as YAML": "{kind: Config, name: levels, spec: {values: {a: b}}}" });
  await plan("Create config/team/levels");
});
