import { useState } from "preact/hooks";
import { useAnswer } from "../core/answer.js";
import { html } from "../core/html.js";
import { Failed } from "./notes.js";

/** @import { FieldDiff, Key } from "../core/types.js" */

/** Matches the handle of a secret value, and a reference to a versioned variable. */
const hidden = /^"sealed-[0-9a-f]{32}"$|\$\{secret\/variables:[^.}][^}]*@[0-9a-f]+\}/;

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
 * @param {FieldDiff} diff
 */
function changedLines(diff) {
  const [before, after] = [linesOf(diff.old), linesOf(diff.new)];
  const trims = () => before.length > 0 && after.length > 0 && before.length + after.length > 2;
  while (trims() && before[0] === after[0]) for (const lines of [before, after]) lines.shift();
  while (trims() && before.at(-1) === after.at(-1)) for (const lines of [before, after]) lines.pop();
  return [before, after];
}

/** @param {{of: FieldDiff[]}} props */
const Lines = ({ of }) => of.length > 0 && html`<div class="diff">
  ${of.map((diff) => {
    const [before, after] = changedLines(diff);
    return html`<div>
      <span>${diff.path}</span>
      <div>${before.map((line) => html`<del>− ${line}</del>`)}${after.map((line) => html`<ins>+ ${line}</ins>`)}</div>
    </div>`;
  })}
</div>`;

/**
 * Shows the changed fields of an object. It asks for the values of secrets only after a click.
 * @param {{of: FieldDiff[], target: Key}} props
 */
export function Diff({ of, target }) {
  const [reveals, setReveals] = useState(false);
  const revealed = useAnswer("reveal", reveals ? { key: target, diff: of } : undefined);
  const hasHidden = of.some((diff) => hidden.test(diff.old) || hidden.test(diff.new));

  return html`<${Lines} of=${revealed.value?.diff ?? of} />
    ${hasHidden && html`<button class="quiet" onClick=${() => setReveals(!reveals)}>${reveals ? "Hide" : "Reveal"} values</button>`}
    <${Failed} failure=${revealed.failure} />`;
}
