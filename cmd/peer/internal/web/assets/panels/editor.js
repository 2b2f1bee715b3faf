// The editor of specs as YAML.
import { useState } from "preact/hooks";
import { useAnswer } from "../core/answer.js";
import { useDraft } from "../core/drafts.js";
import { html } from "../core/html.js";
import { keyText } from "../core/keys.js";
import { Card } from "../parts/layout.js";
import { answered } from "../parts/notes.js";
import { Review } from "../parts/review.js";

/**
 * @import { Applied, Key } from "../core/types.js"
 * @typedef {{text: string, base?: string}} Spec a text, and the change that it is based on
 */

/** Matches the spec of a secret, and a Compose file that was pasted by mistake. */
const confidential = /kind\W+secret|^services:/im;

/** @param {{title: string, current: Spec, target?: Key, onApplied: (applied: Applied) => void}} props */
export function TextEditor({ title, current, target, onApplied }) {
  const [draft, setDraft] = useDraft(`spec of ${target && keyText(target)}`, (/** @type {Spec} */ { text }) => confidential.test(text));
  const [reviewed, setReviewed] = useState(/** @type {Spec | undefined} */ (undefined));
  /** @type {Spec} */
  const spec = draft ?? current;

  /** @param {any} event */
  const edit = ({ target: { value } }) => setDraft(value === current.text ? undefined : { text: value, base: spec.base });
  /** @param {KeyboardEvent} event */
  const shortcut = ({ key, ctrlKey, metaKey }) => key === "Enter" && (ctrlKey || metaKey) && setReviewed(spec);
  /** @param {Applied} [applied] */
  const close = (applied) => {
    setReviewed(undefined);
    if (!applied) return;
    setDraft(undefined);
    onApplied(applied);
  };

  const lines = spec.text.split("\n").length;
  const buttons = html`<button disabled=${!draft} onClick=${() => setDraft(undefined)}>Discard</button>
    <button class="primary" disabled=${Boolean(target) && !draft} onClick=${() => setReviewed(spec)}>Show the plan</button>`;
  return html`<${Card} title=${title} aside=${buttons}>
    ${spec.base !== current.base && !reviewed && html`<p class="caution">
      The object has changed since you began. Copy your edits, and discard them to see its new spec.
    </p>`}
    <div class="editor">
      <pre aria-hidden="true">${Array.from({ length: lines }, (_, i) => i + 1).join("\n")}</pre>
      <textarea aria-label="Spec as YAML" rows=${Math.max(lines + 1, 16)} wrap="off" spellcheck=${false} value=${spec.text} onInput=${edit}
        autocomplete="off" onKeyDown=${shortcut} />
    </div>
    ${reviewed && html`<${Review} change=${{ key: target, ...reviewed }} onClose=${close} />`}
  <//>`;
}

/** @param {{target: Key, rev: string}} props */
export function Editor({ target, rev }) {
  const [edits, setEdits] = useState(0);
  return answered(useAnswer("spec", target, `${rev} ${edits}`), (/** @type {Spec} */ current) => html`
    <${TextEditor} title="Spec" current=${current} target=${target} onApplied=${() => setEdits(edits + 1)} />`);
}
