// The dialog that shows the plan of a change, and then applies it.
import { useState } from "preact/hooks";
import { useAnswer } from "../core/answer.js";
import { capital } from "../core/format.js";
import { html } from "../core/html.js";
import { keyText } from "../core/keys.js";
import { call } from "../core/server.js";
import { Diff } from "./diff.js";
import { Dialog } from "./layout.js";
import { answered, Failed, Sentence } from "./notes.js";

/**
 * @import { Applied, Fields, Key, ObjectPlan, Proposal, Tone } from "../core/types.js"
 * @typedef {{key?: Key, base?: string, text?: string, app?: object, compose?: object, set?: Fields, unset?: string[]}} Change
 */

/** A plan with more objects than this folds the fields of the new ones. */
const mostUnfolded = 4;

/** @type {Record<string, [Tone, string]>} */
const verbs = { created: ["good", "Create"], changed: ["warning", "Change"], deleted: ["critical", "Delete"] };

/** @param {{plan: ObjectPlan, brief: boolean}} props */
function Planned({ plan, brief }) {
  const staying = plan.steps.filter((s) => s.action === "stay").map((s) => s.step);
  const moves = plan.fromMachine && plan.toMachine && plan.fromMachine !== plan.toMachine;
  const steps = plan.steps.filter((s) => s.action !== "stay" && (plan.result !== "created" || s.blocked));
  const folded = brief && plan.result === "created" && steps.length + plan.concerns.length === 0;
  const [tone, verb] = verbs[plan.result] ?? ["idle", plan.result];

  return html`<details class="planned" open=${!folded}>
    <summary><span class="${tone} ink">${verb}</span> <b>${keyText(plan.key)}</b></summary>
    <${Diff} of=${plan.diff} target=${plan.key} />
    <ul>
      ${steps.map((s) => html`<li>
        ${capital(s.action)} <b>${s.step}</b>${s.machine && ` on ${s.machine}`}
        ${s.blocked && html`<span class="warning ink">: ${s.blocked}</span>`}
      </li>`)}
      ${staying.length > 0 && html`<li class="muted">Not run again: ${staying.join(", ")}</li>`}
      ${moves && html`<li>It moves from ${plan.fromMachine} to ${plan.toMachine}</li>`}
      ${[...plan.concerns, plan.gap].filter(Boolean).map((text) => html`<li><${Sentence} text=${text} /></li>`)}
    </ul>
  </details>`;
}

/** @param {{of: string[]}} props */
const Warnings = ({ of }) => of.map((text) => html`<p class="caution"><${Sentence} text=${text} /></p>`);

/** @param {{title: string, tone: Tone, of?: string[]}} props */
const Remarks = ({ title, tone, of }) => of && html`<div class="remarks ${tone}">
  <h3>${title}</h3><ul>${of.map((text) => html`<li><${Sentence} text=${text} /></li>`)}</ul>
</div>`;

/** @param {Proposal} props */
function Proposed({ plan: { objects, warnings }, omitted, notes }) {
  const unchanged = objects.filter((o) => o.result === "unchanged");
  const others = objects.filter((o) => o.result !== "unchanged");
  return html`<${Warnings} of=${warnings} />
    <${Remarks} title="Left out" tone="warning" of=${omitted} />
    <${Remarks} title="Notes" tone="idle" of=${notes} />
    <div class="plans">
      ${others.map((o) => html`<${Planned} plan=${o} brief=${others.length > mostUnfolded} />`)}
      ${unchanged.length > 0 && html`<p class="muted">Unchanged: ${unchanged.map((o) => keyText(o.key)).join(", ")}</p>`}
    </div>`;
}

/** @param {{applied: Applied}} props */
function Outcome({ applied }) {
  const held = applied.heldBy ? `${applied.heldBy} holds the change too.` : "The change is on one disk only.";
  return html`<div role="status">
    ${applied.outcomes.map((o) => html`<p><b>${keyText(o.key)}</b> ${o.result}${o.rev && ` (revision ${o.rev})`}</p>`)}
    ${!applied.alone && html`<p class="muted">${held}</p>`}
    <${Warnings} of=${applied.warnings} />
  </div>`;
}

/**
 * Returns the old values that a plan overwrites. It leaves out the new values and fields, since some are random.
 * @param {Proposal} [proposal]
 */
const editsOf = (proposal) => JSON.stringify(proposal?.plan.objects
  .map(({ key, result, diff }) => [key, result, diff.filter((d) => d.old).map((d) => [d.path, d.old])]));

/** @param {{change: Change, onClose: (applied?: Applied) => void}} props */
export function Review({ change, onClose }) {
  const [plans, setPlans] = useState(0);
  /** @type {import("../core/answer.js").Answer<Proposal>} */
  const plan = useAnswer("plan", change, plans);
  const [result, setResult] = useState(/** @type {import("../core/answer.js").Answer<Applied> | undefined} */ (undefined));
  const [note, setNote] = useState("");
  const confirmed = result?.failure?.code === "Unconfirmed"; // the dialog shows the peer's question

  const applyAsPlanned = async () => {
    if (editsOf(await call("plan", change)) === editsOf(plan.value)) return call("apply", { ...change, note, confirmed });
    setPlans(plans + 1);
    throw new Error("someone has changed the object meanwhile, so nothing was applied; this is the new plan");
  };
  const apply = () => {
    setResult({});
    applyAsPlanned().then((value) => setResult({ value }), (failure) => setResult({ failure }));
  };
  const applying = result && !result.value && !result.failure;
  const close = () => onClose(result?.value);
  const open = plan.value?.plan.objects.some((o) => o.result !== "unchanged") && !result?.value;

  return html`<${Dialog} title=${result?.value ? "Applied" : "The plan"} onClose=${close} busy=${applying}>
    ${result?.value
      ? html`<${Outcome} applied=${result.value} />`
      : answered(plan, (p) => html`<${Proposed} ...${p} />`)}
    ${open && html`<label class="stacked">Note for the history
      <input value=${note} onInput=${(/** @type {any} */ e) => setNote(e.target.value)} />
    </label>`}
    <${Failed} failure=${result?.failure} />
    <footer>
      <button disabled=${applying} onClick=${close}>${open ? "Cancel" : "Close"}</button>
      ${open && html`<button class=${confirmed ? "danger" : "primary"} disabled=${applying} onClick=${apply}>
        ${confirmed ? "Apply anyway" : "Apply"}
      </button>`}
    </footer>
  <//>`;
}
