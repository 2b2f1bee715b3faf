// The answer of `peer why` for one object.
import { every, useAnswer } from "../core/answer.js";
import { useCluster, withEffects } from "../core/cluster.js";
import { capital } from "../core/format.js";
import { html } from "../core/html.js";
import { keyText } from "../core/keys.js";
import { FindingNote, toneOfFinding } from "../parts/finding.js";
import { Failed, Sentence } from "../parts/notes.js";

/** @import { Children, Finding, Key, ObjectState, Why as Answer } from "../core/types.js" */

/** @param {Finding} f */
const causeOf = (f) => f.causeId || f.rule;

/** @type {(f: Finding, index: number, all: Finding[]) => boolean} */
const isFirstOfItsCause = (f, index, all) => all.findIndex((other) => causeOf(other) === causeOf(f)) === index;

/**
 * Returns the notes of an answer: those that need a look, and mere notices.
 * @param {import("../core/cluster.js").ClusterState} cluster
 * @param {Key} key
 * @param {Answer} answer
 */
function notesOf(cluster, key, { verdict, cause, findings }) {
  const problem = cluster.troubles.flatMap(withEffects).find((p) => keyText(p.finding.object) === keyText(key));
  const summary = cluster.find(key);
  const held = verdict !== "converged";
  const tone = problem ? toneOfFinding(problem.finding) : verdict === "progressing" ? "busy" : "critical";
  const others = findings.filter((f) => causeOf(f) !== causeOf(cause)).filter(isFirstOfItsCause);

  /** @param {Finding} f */
  const note = (f) => html`<${FindingNote} finding=${f} tone=${toneOfFinding(f)} />`;
  const urgent = [
    held && html`<${FindingNote} finding=${cause} tone=${summary && cluster.tone(summary) === "idle" ? "idle" : tone} />`,
    !held && cause.remedy && html`<${FindingNote} finding=${cause} tone="idle" />`,
    ...others.filter((f) => toneOfFinding(f) !== "idle").map(note),
  ];
  return [urgent.filter(Boolean), others.filter((f) => toneOfFinding(f) === "idle").map(note)];
}

/**
 * Explains an object: its troubles above the children, and the rest below them.
 * The machines run their checks for each question, so it asks only when the state changes, and twice a minute.
 * @param {{state: ObjectState, children: Children}} props
 */
export function Why({ state: { object, severity }, children }) {
  const cluster = useCluster();
  const version = [object.rev, object.verdict, object.phase, severity, every(cluster, 30)].join();
  /** @type {import("../core/answer.js").Answer<Answer>} */
  const { value, failure } = useAnswer("why", { key: object.key }, version);
  const [urgent, notices] = value ? notesOf(cluster, object.key, value) : [[], []];

  return html`<${Failed} failure=${failure} />
    ${urgent.length > 0 && html`<section class="findings" aria-label="Why">${urgent}</section>`}
    ${children}
    ${notices.length > 0 && html`<section class="findings" aria-label="Notices">${notices}</section>`}
    ${value?.description && html`<p class="muted description"><${Sentence} text=${value.description.replace(/^its?\b/, capital)} /></p>`}`;
}
