// The answer of `peer why` for one object.
import { every, useAnswer } from "../core/answer.js";
import { useCluster, withEffects } from "../core/cluster.js";
import { capital } from "../core/format.js";
import { html } from "../core/html.js";
import { keyText } from "../core/keys.js";
import { FindingNote, toneOfFinding } from "../parts/finding.js";
import { Failed, Sentence } from "../parts/notes.js";

/** @import { Finding, ObjectState, Why as Answer } from "../core/types.js" */

/** @param {Finding} f */
const causeOf = (f) => f.causeId || f.rule;

/** @type {(f: Finding, index: number, all: Finding[]) => boolean} */
const isFirstOfItsCause = (f, index, all) => all.findIndex((other) => causeOf(other) === causeOf(f)) === index;

/**
 * Explains an object. The machines run their checks for each question, so it asks only when the state changes, and twice a minute.
 * @param {{state: ObjectState}} props
 */
export function Why({ state: { object, severity } }) {
  const cluster = useCluster();
  const version = [object.rev, object.verdict, object.phase, severity, every(cluster, 30)].join();
  /** @type {import("../core/answer.js").Answer<Answer>} */
  const { value, failure } = useAnswer("why", { key: object.key }, version);
  if (!value) return html`<${Failed} failure=${failure} />`;

  const problem = cluster.troubles.flatMap(withEffects).find((p) => keyText(p.finding.object) === keyText(object.key));
  const summary = cluster.find(object.key);
  const held = value.verdict !== "converged";
  const tone = problem ? toneOfFinding(problem.finding) : value.verdict === "progressing" ? "busy" : "critical";
  const notes = [
    held && html`<${FindingNote} finding=${value.cause} tone=${summary && cluster.tone(summary) === "idle" ? "idle" : tone} />`,
    !held && value.cause.remedy && html`<${FindingNote} finding=${value.cause} tone="idle" />`,
    ...value.findings
      .filter((f) => causeOf(f) !== causeOf(value.cause))
      .filter(isFirstOfItsCause)
      .map((f) => html`<${FindingNote} finding=${f} tone=${toneOfFinding(f)} />`),
  ].filter(Boolean);

  return html`<${Failed} failure=${failure} />
    ${notes.length > 0 && html`<section class="findings" aria-label="Why">${notes}</section>`}
    ${value.description && html`<p class="muted description"><${Sentence} text=${value.description.replace(/^its?\b/, capital)} /></p>`}`;
}
