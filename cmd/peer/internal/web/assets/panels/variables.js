// The environment variables of a workload, as a form.
import { useState } from "preact/hooks";
import { useDraft } from "../core/drafts.js";
import { html } from "../core/html.js";
import { child, field, keyText, members } from "../core/keys.js";
import { Card } from "../parts/layout.js";
import { Review } from "../parts/review.js";

/**
 * @import { Fields, Item } from "../core/types.js"
 * @typedef {{container: string, name: string, value: string, stored?: string, removed?: boolean}} Variable
 */

/** @param {string} container */
const envOf = (container) => `${child("spec.containers", container)}.env`;

/**
 * @param {Fields} fields
 * @returns {Variable[]}
 */
const variablesOf = (fields) => members(fields, "spec.containers").flatMap((container) => members(fields, envOf(container)).map((name) => {
  const value = field(fields, child(envOf(container), name));
  return { container, name, value, stored: value };
}));

/**
 * Returns the patch for the variables that a person has touched. It leaves the others alone.
 * @param {Variable[]} list
 */
function patchOf(list) {
  /** @param {Variable} v */
  const path = (v) => child(envOf(v.container), v.name);
  const changed = list.filter((v) => v.name && !v.removed && v.value !== v.stored);
  const set = Object.fromEntries(changed.map((v) => [path(v), JSON.stringify(v.value)]));
  return { set, unset: list.filter((v) => v.removed && v.stored !== undefined && !(path(v) in set)).map(path) };
}

/** @param {{variable: Variable, onChange: (change: Partial<Variable>) => void}} props */
function Row({ variable: { name, value, stored }, onChange }) {
  /** @param {"name" | "value"} part */
  const edit = (part) => (/** @type {any} */ e) => onChange({ [part]: e.target.value });

  return html`<div class="variable">
    ${stored === undefined
      ? html`<input aria-label="Name" placeholder="NAME" value=${name} onInput=${edit("name")} />`
      : html`<code>${name}</code>`}
    <textarea aria-label=${name || "Value"} rows=${value.split("\n").length} spellcheck=${false} value=${value} onInput=${edit("value")} />
    <button aria-label="Remove ${name}" onClick=${() => onChange({ removed: true })}>Remove</button>
  </div>`;
}

/** @param {{of: Item}} props */
export function Variables({ of }) {
  /** @type {[Variable[] | undefined, (list: Variable[] | undefined) => void]} */
  const [edited, setEdited] = useDraft(`variables of ${keyText(of.key)}`);
  const [reviewing, setReviewing] = useState(false);
  const list = edited ?? variablesOf(of.fields);
  const patch = patchOf(list);

  /** @type {(v: Variable) => (change: Partial<Variable>) => void} */
  const changeOf = (v) => (change) => setEdited(list.map((other) => (other === v ? { ...v, ...change } : other)));
  /** @param {object} [applied] */
  const reviewed = (applied) => {
    setReviewing(false);
    if (applied) setEdited(undefined);
  };

  const same = Object.keys(patch.set).length + patch.unset.length === 0;
  const buttons = html`<button disabled=${!edited} onClick=${() => setEdited(undefined)}>Discard</button>
    <button class="primary" disabled=${same} onClick=${() => setReviewing(true)}>Show the plan</button>`;
  return html`<${Card} title="Variables" aside=${buttons}>
    ${members(of.fields, "spec.containers").map((container) => html`<div class="variables">
      <h3>Container ${container}</h3>
      ${list.map((v, i) => v.container === container && !v.removed && html`<${Row} key=${i} variable=${v}
        onChange=${changeOf(v)} />`)}
      <button onClick=${() => setEdited([...list, { container, name: "", value: "" }])}>Add a variable</button>
    </div>`)}
    <footer class="muted">Every viewer sees these values. For a password, write <code>\${secret/NAME:KEY}</code>.</footer>
    ${reviewing && html`<${Review} change=${{ key: of.key, ...patch }} onClose=${reviewed} />`}
  <//>`;
}
