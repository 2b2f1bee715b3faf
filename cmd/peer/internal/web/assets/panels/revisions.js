// The revisions of a project, and the way back to one.
import { useState } from "preact/hooks";
import { every, useAnswer } from "../core/answer.js";
import { useCluster } from "../core/cluster.js";
import { capital } from "../core/format.js";
import { html } from "../core/html.js";
import { keyText } from "../core/keys.js";
import { reversals } from "../core/reversal.js";
import { CommandButton } from "../parts/command.js";
import { Diff } from "../parts/diff.js";
import { Card } from "../parts/layout.js";
import { answered, Badge, Empty, Failed, Link, Sentence, Time } from "../parts/notes.js";
import { authorOf } from "./history.js";

/** @import { Children, Revision, Tone } from "../core/types.js" */

const pageSize = 20;

/** @type {Record<string, Tone>} */
const outcomeTones = { "rolling out": "busy", works: "good", failed: "critical", undone: "critical", mixed: "critical" };

/** @type {Record<import("../core/reversal.js").Reversal["verb"], Tone>} */
const verbTones = { Change: "warning", Delete: "critical", Restore: "good", Keep: "idle" };

/** @param {Revision} revision */
const hasFailed = (revision) => revision.outcome === "failed" || revision.outcome === "undone";

/**
 * Returns a project's revisions, oldest first, and keeps them up to date.
 * @param {string} project
 * @returns {import("../core/answer.js").Answer<{revisions: Revision[]}>}
 */
function useRevisions(project) {
  const cluster = useCluster();
  const states = cluster.objects.filter((s) => s.object.key.namespace === project).map((s) => `${s.object.rev} ${s.object.verdict}`);
  return useAnswer("history", { key: { namespace: project }, revisions: true, diff: true }, `${states} ${every(cluster, 10)}`);
}

/** @param {{effects: import("../core/reversal.js").Reversal[]}} props */
function Effects({ effects }) {
  const changesJob = effects.some(({ key, verb }) => key.kind === "Job" && verb === "Change");
  const restoresData = effects.some(({ key, verb }) => verb === "Restore" && (key.kind === "Secret" || key.kind === "Volume"));

  return html`<div class="plans">
    ${effects.map(({ key, verb, diff }) => html`<div>
      <p><span class="${verbTones[verb]} ink">${verb}</span> <b>${keyText(key)}</b></p><${Diff} of=${diff} target=${key} />
    </div>`)}
    ${effects.length === 0 && html`<p class="muted">No spec differs from that revision.</p>`}
    ${restoresData && html`<p class="caution">The data of a secret or a volume comes back only within 24 hours of its deletion.</p>`}
    ${changesJob && html`<p class="caution">A job whose newer version has succeeded stays, like the data that it may have migrated.</p>`}
  </div>`;
}

/**
 * Shows the effects of a rollback. It has its own answer, since someone may deploy while the dialog is open.
 * @param {{project: string, changeSet: string}} props
 */
const Preview = ({ project, changeSet }) => answered(useRevisions(project), ({ revisions }) => {
  const target = revisions.find((r) => r.changeSet === changeSet);
  return target ? html`<${Effects} effects=${reversals(revisions, target)} />` : html`<${Empty} title="The peer lacks that revision" />`;
});

/** @param {{project: string, target: Revision}} props */
function WayBack({ project, target }) {
  const command = {
    title: `Roll back ${project} to revision ${target.number}`,
    args: ["rollback", `project/${project}`, "--to", target.changeSet], // numbers can shift after a partition
    effect: "Its specs, images, variables and files become a new revision, so you can undo this too. Credentials and data stay.",
    preview: html`<${Preview} project=${project} changeSet=${target.changeSet} />`,
  };
  return html`<${CommandButton} command=${command}>Roll back to this<//>`;
}

/** @param {{of: Revision["changes"][number], open: boolean}} props */
function Change({ of, open }) {
  const verb = (of.deletes && "deleted") || (of.rev === "1" ? "created" : "changed");
  const name = html`${keyText(of.key)} <span class="muted">${verb}</span>`;
  return html`<details class="planned" open=${open && verb === "changed"}>
    <summary>${name}</summary>
    <${Diff} of=${of.diff} target=${of.key} />
    <p class="more"><${Link} to=${of.key} tab="history">Its own history<//></p>
  </details>`;
}

/** @param {{of: Revision, open: boolean, children: Children}} props */
function Entry({ of, open, children }) {
  const title = `Revision ${of.number}`;
  const snapshots = new Set(of.changes.flatMap((change) => change.snapshots.map(keyText)));
  const commit = of.commit.replace(/^([0-9a-f]{12})[0-9a-f]+/, "$1");

  return html`<article class="revision" aria-label=${title}>
    <p class="about">
      <b>${title}</b>
      <${Badge} tone=${outcomeTones[of.outcome] ?? "idle"}>${of.outcome === "undone" ? "failed, undone" : of.outcome}<//>
      ${of.newest && html`<${Badge} tone="idle">current<//>`}
      <span>${of.message}</span>
      <span class="muted end">
        ${commit && html`<code title="git commit ${of.commit}">${commit}</code> · `}${authorOf(of)} · <${Time} ms=${of.timeMs} />
      </span>
      ${children}
    </p>
    ${of.failure && html`<p class="failure"><${Sentence} text=${capital(of.failure)} /></p>`}
    ${snapshots.size > 0 && html`<p class="muted">Snapshots from before: ${[...snapshots].join(", ")}</p>`}
    ${of.changes.map((change) => html`<${Change} key=${change.change} of=${change} open=${open} />`)}
  </article>`;
}

/** @param {{project: string}} props */
export function Revisions({ project }) {
  const cluster = useCluster();
  const [shown, setShown] = useState(pageSize);
  const history = useRevisions(project);
  const right = useAnswer("can", { right: "change", objectNamespace: project }, every(cluster, 60));

  /** @param {{revisions: Revision[]}} answer */
  const list = ({ revisions }) => {
    if (revisions.length === 0) return html`<${Empty} title="No revisions to show" />`;
    return html`${revisions.slice(-shown).reverse().map((revision, i) => html`
        <${Entry} key=${revision.changeSet} of=${revision} open=${i < 3}>
          ${right.value?.allowed && !revision.newest && !hasFailed(revision) && revision.outcome !== "deleted"
            && html`<${WayBack} project=${project} target=${revision} />`}
        <//>`)}
      ${revisions.length > shown && html`<footer>
        <button onClick=${() => setShown(shown + pageSize)}>Show more</button> <span class="muted">${shown} of ${revisions.length}</span>
      </footer>`}`;
  };

  return html`<${Card} title="Revisions">
    ${answered(history, list)}${!history.failure && html`<${Failed} failure=${right.failure} />`}
  <//>`;
}
