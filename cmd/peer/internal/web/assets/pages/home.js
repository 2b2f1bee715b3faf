// The first page: the present problems, and then a summary of the cluster.
import { useState } from "preact/hooks";
import { every, useAnswer } from "../core/answer.js";
import { useCluster } from "../core/cluster.js";
import { count } from "../core/format.js";
import { html } from "../core/html.js";
import { Charts } from "../panels/charts.js";
import { RecentChanges } from "../panels/history.js";
import { podCount } from "../panels/pods.js";
import { FindingNote, toneOfFinding } from "../parts/finding.js";
import { Card, Heading } from "../parts/layout.js";
import { Badge } from "../parts/notes.js";
import { appColumns, lists, NoApps, Objects, rowsOf } from "./lists.js";

const firstProblems = 5;
const firstApps = 8;

function Problems() {
  const { troubles, moreProblems } = useCluster();
  const [all, setAll] = useState(false);
  const shown = all ? troubles : troubles.slice(0, firstProblems);

  return troubles.length > 0 && html`<section class="findings" aria-label="Problems">
    ${shown.map((p) => html`
      <${FindingNote} key=${p.id} named finding=${p.finding} tone=${toneOfFinding(p.finding)} affected=${p.affected}
        effects=${p.effects} />`)}
    ${shown.length < troubles.length && html`<div>
      <button onClick=${() => setAll(true)}>Show ${troubles.length - shown.length} more</button>
    </div>`}
    ${all && moreProblems > 0 && html`<p class="muted"><code>peer status</code> lists the rest.</p>`}
  </section>`;
}

/** @param {{remarks: import("../core/types.js").Problem[], noun: string}} props */
function Remarks({ remarks, noun }) {
  return remarks.length > 0 && html`<details>
    <summary>${count(remarks.length, noun)}</summary>
    <div class="findings">
      ${remarks.map((p) => html`<${FindingNote} key=${p.id} named finding=${p.finding} tone="idle" affected=${p.affected} />`)}
    </div>
  </details>`;
}

function WeakPoints() {
  const cluster = useCluster();
  /** @type {{value?: {weakPoints: string, losses: unknown[]}}} */
  const { value } = useAnswer("losses", { brief: true }, every(cluster, 30));
  return value && value.weakPoints && value.losses.length > 1 && html`<p class="muted">
    Single points of failure: ${value.weakPoints}. <code>peer plan --lose any</code> has the details.
  </p>`;
}

function Tiles() {
  const cluster = useCluster();
  return html`<ul class="tiles">
    ${lists.filter((l) => l.kinds).map((list) => {
      const rows = rowsOf(cluster, list);
      const troubled = rows.map(cluster.tone).filter((tone) => tone === "critical" || tone === "warning");
      const pods = list.page === "apps" ? rows.reduce((sum, s) => sum + podCount(s), 0) : 0;
      return html`<li><a href="#/${list.page}">
        <span class="muted">${list.title}</span>
        <b>${rows.length.toLocaleString("en")}${cluster.partial && "+"}</b>
        <span class=${troubled.length > 0 ? `${troubled[0]} ink` : "muted"}>
          ${troubled.length > 0 ? `${troubled.length} in trouble` : pods > 0 && count(pods, "pod")}
        </span>
      </a></li>`;
    })}
  </ul>`;
}

export function Home() {
  const cluster = useCluster();
  const { troubles, moreProblems } = cluster;
  const apps = rowsOf(cluster, lists[0]).filter((s) => s.object.key.name);

  const unlisted = cluster.problems.at(-1)?.finding.severity === "notice" ? 0 : moreProblems; // they may be worse than notices
  const tone = troubles.length > 0 ? toneOfFinding(troubles[0].finding) : "warning";
  let verdict = html`<${Badge} tone="good">No problems<//>`;
  if (cluster.partial) verdict = html`<${Badge} tone="busy">Checking…<//>`;
  else if (troubles.length + unlisted > 0) verdict = html`<${Badge} tone=${tone}>${count(troubles.length + unlisted, "problem")}<//>`;

  return html`<${Heading} title="Overview" beside=${html`<span role="status">${verdict}</span>`}>
      <a class="button primary" href="#/new">New</a>
    <//>
    <${Problems} />
    <${Tiles} />
    <${WeakPoints} />
    <div class="columns">
      <${Card} title="Apps" aside=${apps.length > firstApps && html`<a href="#/apps">All ${apps.length.toLocaleString("en")}</a>`}>
        ${apps.length > 0 ? html`<${Objects} label="Apps" columns=${appColumns} rows=${apps.slice(0, firstApps)} />` : html`<${NoApps} />`}
      <//>
      <${RecentChanges} />
    </div>
    <${Charts} />
    <${Remarks} remarks=${cluster.silenced} noun="silenced problem" />
    <${Remarks} remarks=${cluster.remarks} noun="notice" />`;
}
