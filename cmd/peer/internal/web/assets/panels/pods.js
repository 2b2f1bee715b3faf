// The pods of a workload. Those in the same state are folded.
import { toneOf, tones, useCluster } from "../core/cluster.js";
import { count } from "../core/format.js";
import { html } from "../core/html.js";
import { Card } from "../parts/layout.js";
import { Badge, EmptyOnceLoaded, Link, None } from "../parts/notes.js";

/** @import { PodGroup, Summary } from "../core/types.js" */

/** @param {Summary} summary */
export const podCount = ({ pods }) => pods.reduce((sum, group) => sum + group.count, 0);

/**
 * Returns the groups of a workload, the worst first.
 * @param {Summary} summary
 */
export const groupsOf = ({ pods }) => [...pods].sort((a, b) => tones.indexOf(toneOf(a)) - tones.indexOf(toneOf(b)));

/**
 * Returns the tone of a group. The pods of a failure that is past are not red.
 * @param {import("../core/cluster.js").ClusterState} cluster
 * @param {Summary} summary
 * @param {PodGroup} group
 */
const toneIn = (cluster, summary, group) => (cluster.tone(summary) === "idle" ? "idle" : toneOf(group));

/** @param {{of: Summary}} props */
export function PodBar({ of }) {
  const cluster = useCluster();
  const all = podCount(of);
  if (all === 0) return html`<${None} />`;

  const { ready = 0, wanted = 0 } = of;
  return html`<span class="meter" title=${of.pods.map((g) => `${g.count} ${g.phase}`).join(", ")}>
    <span class="track">
      ${groupsOf(of).reverse().map((g) => html`<span class=${toneIn(cluster, of, g)} style=${{ flex: g.count }} />`)}
    </span>
    ${ready.toLocaleString("en")}/${wanted.toLocaleString("en")}
  </span>`;
}

/** @param {{of: Summary, title?: string, aside?: import("../core/types.js").Children}} props */
export function Pods({ of, title = "Pods", aside }) {
  const cluster = useCluster();
  const { namespace } = of.object.key;

  return html`<${Card} title=${title} aside=${aside}>
    ${of.pods.length === 0 && html`<${EmptyOnceLoaded} title="It has no pods now" />`}
    ${groupsOf(of).map((group) => html`<div class="group">
      <p class="about">
        <${Badge} tone=${toneIn(cluster, of, group)}>${group.phase}<//>
        <span class="muted">${count(group.count, "pod")}${Number(group.revision) > 0 && ` of revision ${group.revision}`}</span>
      </p>
      <ul class="chips">
        ${group.first.map(({ name, machine, restarts }) => html`<li key=${name}>
          <${Link} to=${{ kind: "Pod", namespace, name }}>
            ${name} <span class="muted">${machine}${Number(restarts) > 0 && ` · ${count(Number(restarts), "restart")}`}</span>
          <//>
        </li>`)}
        ${group.count > group.first.length && html`<li class="muted">and ${count(group.count - group.first.length, "other")}</li>`}
      </ul>
    </div>`)}
  <//>`;
}
