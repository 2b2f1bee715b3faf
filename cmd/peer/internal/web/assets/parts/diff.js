import { html } from "../core/html.js";

/**
 * Returns the lines of a field's value. A text with several lines is shown as such, and the handle of a secret value is not shown.
 * @param {string} json
 * @returns {string[]}
 */
function linesOf(json) {
  if (!json) return [];
  if (/^"sealed-[0-9a-f]{32}"$/.test(json)) return ["(a secret value)"];
  return json.startsWith('"') && json.includes("\\n") ? JSON.parse(json).split("\n") : [json];
}

/**
 * Returns the old and the new lines, from the first to the last that differ.
 * @param {import("../core/types.js").FieldDiff} diff
 */
function changedLines(diff) {
  const [before, after] = [linesOf(diff.old), linesOf(diff.new)];
  const trims = () => before.length > 0 && after.length > 0 && before.length + after.length > 2;
  while (trims() && before[0] === after[0]) for (const lines of [before, after]) lines.shift();
  while (trims() && before.at(-1) === after.at(-1)) for (const lines of [before, after]) lines.pop();
  return [before, after];
}

/** @param {{of: import("../core/types.js").FieldDiff[]}} props */
export const Diff = ({ of }) => of.length > 0 && html`<div class="diff">
  ${of.map((diff) => {
    const [before, after] = changedLines(diff);
    return html`<div>
      <span>${diff.path}</span>
      <div>${before.map((line) => html`<del>− ${line}</del>`)}${after.map((line) => html`<ins>+ ${line}</ins>`)}</div>
    </div>`;
  })}
</div>`;
