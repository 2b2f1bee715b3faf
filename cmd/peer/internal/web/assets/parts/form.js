// Forms and their fields. They may hold passwords, so they keep nothing once their page is left.
import { useId, useState } from "preact/hooks";
import { useDraft } from "../core/drafts.js";
import { html } from "../core/html.js";
import { Review } from "./review.js";

/**
 * @import { Applied, Children } from "../core/types.js"
 * @typedef {{value: string, onValue: (value: string) => void}} Binding
 */

/** The attributes of a field for the name of an object or project. */
export const nameRule = { pattern: "[a-z0-9]([a-z0-9\\-]*[a-z0-9])?", title: "Lowercase letters, digits and hyphens" };

/**
 * Returns the values of a form, and the function that binds a field to one of them.
 * @template {Record<string, string>} T
 * @param {string} form its name
 * @param {T} initial
 * @returns {[T, (name: keyof T) => Binding]}
 */
export function useForm(form, initial) {
  const [draft, setDraft] = useDraft(`form for ${form}`, () => true);
  const values = draft ?? initial;
  return [values, (name) => ({ value: values[name], onValue: (value) => setDraft({ ...values, [name]: value }) })];
}

/**
 * Shows an input, or with rows a text area. Other properties become its attributes.
 * @param {Binding & {label: string, hint?: Children, rows?: number, wide?: boolean}} props
 */
export function Field({ label, hint, wide, onValue, ...attributes }) {
  const id = useId();
  return html`<div class="field ${wide || attributes.rows ? "wide" : ""}">
    <label for=${id}>${label}</label>
    <${attributes.rows ? "textarea" : "input"} id=${id} aria-describedby=${hint && `${id}-hint`} autocomplete="off" autocapitalize="off"
      spellcheck=${false} onInput=${(/** @type {any} */ e) => onValue(attributes.rows ? e.target.value : e.target.value.trim())}
      ...${attributes} />
    ${hint && html`<p id="${id}-hint" class="muted">${hint}</p>`}
  </div>`;
}

/** @param {{label: string, action: string, onSubmit: () => void, note?: Children, children: Children}} props */
export function Form({ label, action, onSubmit, note, children }) {
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    onSubmit();
  };
  return html`<form class="card form" aria-label=${label} onSubmit=${submit}>
    <div class="fields">${children}</div>
    <footer><span class="muted">${note}</span><button class="primary">${action}</button></footer>
  </form>`;
}

/**
 * A form that shows the plan of its change before it applies it.
 * @param {{
 *   label: string, change: import("./review.js").Change, onApplied: (applied: Applied) => void, note: Children, children: Children
 * }} props
 */
export function PlanForm({ change, onApplied, ...form }) {
  const [reviewing, setReviewing] = useState(false);
  /** @param {Applied} [applied] */
  const close = (applied) => {
    setReviewing(false);
    if (applied) onApplied(applied);
  };
  return html`<${Form} action="Show the plan" onSubmit=${() => setReviewing(true)} ...${form} />
    ${reviewing && html`<${Review} change=${change} onClose=${close} />`}`;
}
