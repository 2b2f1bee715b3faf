// Who changed what: for one object with its diffs, and for the cluster in short.
import { every, useAnswer } from "../core/answer.js";
import { useCluster } from "../core/cluster.js";
import { html } from "../core/html.js";
import { keyText } from "../core/keys.js";
import { CommandButton } from "../parts/command.js";
import { Diff } from "../parts/diff.js";
import { Card } from "../parts/layout.js";
import { answered, Badge, Empty, Link, ProjectLink, Time } from "../parts/notes.js";

/** @import { HistoryEntry, Key } from "../core/types.js" */

const mostRevisions = 50;

/** @param {{author: string}} entry */
export const authorOf = (entry) => entry.author.replace(/^user:/, "");

/** @param {{entry: HistoryEntry, target: Key, restorable: boolean}} props */
function Revision({ entry, target, restorable }) {
  const title = entry.deletes ? "Deleted" : entry.rev ? `Revision ${entry.rev}` : "Request";
  const command = {
    title: `Roll back to revision ${entry.rev}`, args: ["rollback", keyText(target), "--to", entry.rev],
    effect: "That spec becomes a new revision, so you can undo this too.",
  };

  return html`<article class="revision" aria-label=${title}>
    <p class="about">
      <b>${title}</b>
      ${entry.current && html`<${Badge} tone="good">current<//>`}
      ${entry.refused && html`<${Badge} tone="idle">refused: ${entry.refused}<//>`}
      <span>${entry.message}</span>
      <span class="muted end">${authorOf(entry)} · <${Time} ms=${entry.timeMs} /></span>
      ${restorable && html`<${CommandButton} command=${command}>Roll back to this<//>`}
    </p>
    <${Diff} of=${entry.diff} target=${target} />
  </article>`;
}

/** @param {{target: Key, rev: string}} props */
export function History({ target, rev }) {
  const history = useAnswer("history", { key: target, diff: true }, `${rev} ${every(useCluster(), 10)}`);

  return html`<${Card} title="History">
    ${answered(history, (/** @type {{entries: HistoryEntry[]}} */ { entries }) => {
      const newest = entries.slice(-mostRevisions).reverse();
      const deletion = newest.findIndex((e, i) => e.deletes && i > 0); // the revisions before it are another object's
      return html`${newest.map((entry, i) => html`<${Revision} key=${entry.change} entry=${entry} target=${target}
          restorable=${Boolean(entry.rev) && entry.rev !== rev && !entry.deletes && !entry.refused && (deletion < 0 || i < deletion)} />`)}
        ${entries.length > mostRevisions && html`<footer class="muted"><code>peer history</code> lists the rest.</footer>`}`;
    })}
  <//>`;
}

export function RecentChanges() {
  const cluster = useCluster();
  const weekAgo = (every(cluster, 86400) - 7) * 86400e3;
  const history = useAnswer("history", { by: ["user:*"], sinceMs: weekAgo }, every(cluster, 15));

  return html`<${Card} title="Recent changes">
    ${answered(history, (/** @type {{entries: HistoryEntry[]}} */ { entries }) => {
      /** @type {Map<string, HistoryEntry[]>} */
      const sets = new Map();
      for (const entry of entries.filter((e) => e.key)) {
        const name = entry.changeSet || entry.change;
        if (!sets.get(name)?.push(entry)) sets.set(name, [entry]);
      }
      if (sets.size === 0) return html`<${Empty} title="No changes in the last week" />`;

      return html`<ul class="changes">
        ${[...sets.values()].slice(-6).reverse().map(([first, ...others]) => html`<li>
          <div>
            <${Link} to=${first.key} tab="history">${first.key && keyText(first.key)}<//>
            ${others.length > 0 && ` and ${others.length} more`}
            ${first.deletes && " deleted"}
            ${first.key?.namespace && html` <span class="muted">in</span> <${ProjectLink} name=${first.key.namespace} />`}
          </div>
          <div class="muted">${first.message && `${first.message} · `}${authorOf(first)} · <${Time} ms=${first.timeMs} /></div>
        </li>`)}
      </ul>`;
    })}
  <//>`;
}
