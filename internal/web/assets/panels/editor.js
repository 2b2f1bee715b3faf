// The editor of specs as YAML.
import { useEffect, useState } from "preact/hooks";
import { useAnswer } from "../core/answer.js";
import { html } from "../core/html.js";
import { keyText } from "../core/keys.js";
import { Card } from "../parts/layout.js";
import { answered } from "../parts/notes.js";
import { Review } from "../parts/review.js";

/** @import { Applied, Key } from "../core/types.js" */

/** Holds the texts that were not applied, by their object, so that they outlive a look at another page. */
const drafts = /** @type {Map<string, string>} */ (new Map());

addEventListener("beforeunload", (event) => drafts.size > 0 && event.preventDefault());

/** @param {{title: string, original: string, target?: Key, base?: string, stale?: boolean, onDone: (applied?: Applied) => void}} props */
export function TextEditor({ title, original, target, base, stale, onDone }) {
  const name = target ? keyText(target) : "";
  const [text, setText] = useState(drafts.get(name) ?? original);
  const [reviewing, setReviewing] = useState(false);
  useEffect(() => void (text === original ? drafts.delete(name) : drafts.set(name, text)), [text]);

  /** @param {Applied} [applied] */
  const finish = (applied) => {
    drafts.delete(name);
    setText(original);
    onDone(applied);
  };
  /** @param {Applied} [applied] */
  const reviewed = (applied) => {
    setReviewing(false);
    if (applied) finish(applied);
  };

  const lines = text.split("\n").length;
  const buttons = html`<button disabled=${text === original && !stale} onClick=${() => finish()}>${stale ? "Reload" : "Discard"}</button>
    <button class="primary" disabled=${Boolean(target) && text === original} onClick=${() => setReviewing(true)}>Show the plan</button>`;
  return html`<${Card} title=${title} aside=${buttons}>
    ${stale && !reviewing && html`<p class="caution">The object has changed since you began. Copy your edits, and reload it.</p>`}
    <div class="editor">
      <pre aria-hidden="true">${Array.from({ length: lines }, (_, i) => i + 1).join("\n")}</pre>
      <textarea aria-label="Spec as YAML" rows=${Math.max(lines + 1, 16)} wrap="off" spellcheck=${false} value=${text}
        onInput=${(/** @type {any} */ e) => setText(e.target.value)}
        onKeyDown=${(/** @type {KeyboardEvent} */ e) => e.key === "Enter" && (e.ctrlKey || e.metaKey) && setReviewing(true)} />
    </div>
    ${reviewing && html`<${Review} change=${{ key: target, base, text }} onClose=${reviewed} />`}
  <//>`;
}

/** Holds the spec on which each draft is based. */
const originals = /** @type {Map<string, {text: string, base: string}>} */ (new Map());

/** @param {{target: Key, rev: string}} props */
export function Editor({ target, rev }) {
  const [loads, setLoads] = useState(0);
  const name = keyText(target);

  return answered(useAnswer("spec", target, `${rev} ${loads}`), (/** @type {{text: string, base: string}} */ current) => {
    const spec = (drafts.has(name) && originals.get(name)) || current;
    originals.set(name, spec);
    return html`<${TextEditor} key=${spec.base} title="Spec" original=${spec.text} target=${target} base=${spec.base}
      stale=${spec.base !== current.base} onDone=${() => setLoads(loads + 1)} />`;
  });
}
