// The control for the number of a deployment's pods.
import { useEffect, useState } from "preact/hooks";
import { html } from "../core/html.js";
import { field, keyText, shortName } from "../core/keys.js";
import { usePropose } from "./command.js";
import { None } from "./notes.js";

/** @import { Item, Key } from "../core/types.js" */

/** @param {{target: Key, replicas: number}} props */
function Stepper({ target, replicas }) {
  const propose = usePropose();
  const [typed, setTyped] = useState(String(replicas));
  useEffect(() => setTyped(String(replicas)), [replicas]);

  /** @param {number} count */
  const scale = (count) => propose({
    title: `Scale ${shortName(target)} from ${replicas} to ${count}`, args: ["scale", keyText(target), String(count)], danger: count === 0,
    effect: "This changes its spec. If you apply it from a file, change the number there too.",
  });
  const commit = () => {
    if (/^\d+$/.test(typed) && Number(typed) !== replicas) scale(Number(typed));
    setTyped(String(replicas));
  };

  return html`<span class="stepper" role="group" aria-label="Replicas of ${shortName(target)}">
    <button aria-label="One fewer" disabled=${replicas === 0} onClick=${() => scale(replicas - 1)}>−</button>
    <input aria-label="Replicas" inputmode="numeric" autocomplete="off" value=${typed} onChange=${commit}
      onInput=${(/** @type {any} */ e) => setTyped(e.target.value)} />
    <button aria-label="One more" onClick=${() => scale(replicas + 1)}>+</button>
  </span>`;
}

/**
 * Shows the control, unless something else decides the number.
 * @param {{of: Item}} props
 */
export function Replicas({ of: { key, fields } }) {
  if (key.kind !== "Deployment") return html`<${None} />`;
  if (field(fields, "spec.perMachine")) return html`<span class="muted">per machine</span>`;
  if ("spec.scale.max" in fields || "spec.scaling" in fields) return html`<span class="muted">automatic</span>`;
  return html`<${Stepper} target=${key} replicas=${field(fields, "spec.replicas") ?? 1} />`;
}
