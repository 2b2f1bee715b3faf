// A user's actions on a page, for the tests that deploy.
import assert from "node:assert/strict";

export function personAt(page) {
  const dialog = page.getByRole("dialog");
  const click = (role, name, within = page) => within.getByRole(role, { name, exact: true }).first().click();
  const sees = (text, within = page) => within.getByText(text).first().waitFor();
  const field = (name) => page.getByLabel(name, { exact: true }).and(page.locator("input:visible, textarea:visible"));

  return {
    dialog, click, sees, field,

    async fill(values) {
      for (const [name, value] of Object.entries(values)) await field(name).fill(value);
    },

    /** Asks for the plan, and waits for a text in it. */
    async plan(text) {
      await click("button", "Show the plan");
      await sees(text, dialog);
    },

    /** Agrees to the plan or command in the dialog, and closes it. */
    async agree() {
      await click("button", /^(Apply|Run)$/, dialog);
      await sees(/^(Applied|Done)$/, dialog);
      await click("button", "Close", dialog);
    },

    /** Follows the link to an app, and reloads until the app says a text. */
    async visit(url, text) {
      const [app] = await Promise.all([page.context().waitForEvent("page"), click("link", url)]);
      for (let tries = 0; ; tries++) {
        const said = await app.locator("body").innerText();
        if (said.includes(text)) break;
        assert.ok(tries < 180, `${url} says: ${said}`);
        await app.waitForTimeout(500);
        await app.reload().catch(() => {}); // the machine may not listen yet
      }
      await app.close();
    },

    /** Fails if a value is in the page, its fields, its address or the browser's storage. */
    async findsNowhere(value) {
      const held = await page.evaluate(() => JSON.stringify([
        document.body.textContent, [...document.querySelectorAll("input, textarea")].map((e) => e.value), location.href,
        { ...localStorage }, { ...sessionStorage }, document.cookie,
      ]));
      assert.ok(!held.includes(value), held);
    },
  };
}
