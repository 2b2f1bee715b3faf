// The pages that list objects.
import { useState } from "preact/hooks";
import { tones, useCluster } from "../core/cluster.js";
import { figure, size } from "../core/format.js";
import { html } from "../core/html.js";
import { field, images, keyText } from "../core/keys.js";
import { Backend, Certificate, routesOf } from "../panels/kinds.js";
import { PodBar, Pods } from "../panels/pods.js";
import { Actions } from "../parts/actions.js";
import { Heading, Meter, Table } from "../parts/layout.js";
import { EmptyOnceLoaded, Link, MachineLink, None, State, Time } from "../parts/notes.js";
import { Replicas } from "../parts/replicas.js";
import { FirstUrl } from "../parts/urls.js";

/**
 * @import { Children, Machine, Summary } from "../core/types.js"
 * @typedef {import("../parts/layout.js").Column<Summary>} Column
 * @typedef {{page: string, title: string, kinds?: string[], columns: Column[], empty: string}} ListPage
 */

/** @type {(s: Summary, path: string) => any} */
const get = ({ object }, path) => field(object.fields, path) ?? field(object.status, path);

/** @type {(title: string, path: string, style?: Column["style"]) => Column} */
const text = (title, path, style) => ({ title, style, cell: (s) => get(s, path) ?? html`<${None} />` });

/** @type {(title: string, path: string, style?: Column["style"]) => Column} */
const time = (title, path, style) => ({ title, style, cell: (s) => html`<${Time} ms=${get(s, path)} />` });

/** @param {{name: string, show: (machine: Machine) => Children}} props */
function OfMachine({ name, show }) {
  const machine = useCluster().machines.find((m) => m.name === name);
  return machine ? show(machine) : html`<${None} />`;
}

/** @type {(title: string, show: (machine: Machine) => Children, style?: Column["style"]) => Column} */
const ofMachine = (title, show, style) => ({ title, style, cell: (s) => html`<${OfMachine} name=${s.object.key.name} show=${show} />` });

/** @type {Column} */
const buttons = { title: "Actions", style: "buttons", cell: (s) => html`<${Actions} of=${s.object} />` };

/**
 * Returns an image with only the start of its digest.
 * @param {string} image
 */
const short = (image) => image.replace(/@sha256:(.{8}).*/, "@$1");

/** @type {Column} */
const state = { title: "State", cell: (s) => html`<${State} of=${s} />` };

/** @type {Column[]} */
export const appColumns = [
  { title: "URL", cell: (s) => html`<${FirstUrl} of=${s} />` },
  { title: "Pods", style: "minor", cell: (s) => html`<${PodBar} of=${s} />` },
];

/** @type {ListPage[]} */
export const lists = [
  {
    page: "apps", title: "Apps", kinds: ["Deployment", "Pod"], empty: "",
    columns: [
      ...appColumns,
      { title: "Replicas", style: "minor", cell: (s) => html`<${Replicas} of=${s.object} />` },
      {
        title: "Image", style: "minor",
        cell: (s) => images(s.object.fields).map((image) => html`<span class="image muted">${short(image)}</span>`),
      },
    ],
  },
  {
    page: "jobs", title: "Jobs", kinds: ["Job"], empty: "A job runs to its end: once, or on a schedule.",
    columns: [
      text("Schedule", "spec.schedule", "minor"),
      text("Last run", "status.last", "minor"),
      time("Next run", "status.next", "minor"),
      buttons,
    ],
  },
  {
    page: "sites", title: "Sites", kinds: ["Site"], empty: "A site leads requests for a host name to an app, and gets its certificate.",
    columns: [
      { title: "Hosts", cell: (s) => get(s, "spec.hosts")?.join(", ") ?? html`<span class="muted">all</span>` },
      {
        title: "To", style: "minor",
        cell: ({ object }) => routesOf(object).map(({ to }) => html`<div><${Backend} site=${object} to=${to} /></div>`),
      },
      { title: "Certificate", style: "minor", cell: (s) => html`<${Certificate} of=${s.object} />` },
    ],
  },
  {
    page: "volumes", title: "Volumes", kinds: ["Volume"], empty: "A volume keeps the data of a pod, with copies and backups.",
    columns: [
      { title: "Machine", style: "minor", cell: (s) => html`<${MachineLink} name=${get(s, "status.machine")} />` },
      text("Size", "spec.size", "minor"),
      { title: "Copies", style: "minor", cell: (s) => get(s, "status.copied")?.join(", ") || html`<${None} />` },
      time("Last backup", "status.backup.time"),
      buttons,
    ],
  },
  {
    page: "machines", title: "Machines", kinds: ["Machine"], empty: "",
    columns: [
      ofMachine("Pods", (m) => m.pods),
      ofMachine("Reserved cores", (m) => html`<${Meter} used=${Number(m.usedCpuMilli)} of=${Number(m.cpuMilli)}>
        ${figure(Number(m.usedCpuMilli) / 1000)} of ${figure(Number(m.cpuMilli) / 1000)}<//>`, "minor"),
      ofMachine("Reserved memory", (m) => html`<${Meter} used=${Number(m.usedMemory)} of=${Number(m.memory)}>
        ${size(m.usedMemory)} of ${size(m.memory)}<//>`, "minor"),
      text("Address", "status.address", "minor"),
      ofMachine("Rank", (m) => m.rank, "minor"),
      text("Version", "status.version", "minor"),
      buttons,
    ],
  },
  {
    page: "other", title: "Other objects", empty: "Configs, secrets, services, alerts and your own kinds appear here.",
    columns: [
      { title: "Kind", cell: (s) => s.object.key.kind },
      { title: "Revision", style: "minor", cell: (s) => s.object.rev },
      { title: "Created", style: "minor", cell: (s) => html`<${Time} ms=${s.object.createdMs} />` },
    ],
  },
];

/**
 * Returns the page that lists the objects of a kind.
 * @param {string} kind
 */
export const listOf = (kind) => lists.find((l) => !l.kinds || l.kinds.includes(kind));

/**
 * Returns the objects of a list, those in trouble first.
 * @param {import("../core/cluster.js").ClusterState} cluster
 * @param {ListPage} list
 */
export function rowsOf(cluster, list) {
  /** @param {Summary} s */
  const rank = (s) => Math.min(tones.indexOf(cluster.tone(s)), tones.indexOf("busy"));
  return cluster.objects.filter((s) => listOf(s.object.key.kind) === list)
    .sort((a, b) => rank(a) - rank(b) || a.object.key.namespace.localeCompare(b.object.key.namespace));
}

/** @param {Summary} s */
const rowKey = (s) => keyText(s.object.key);

/**
 * Lists objects by project, each with its name and state before the columns.
 * @param {{label: string, columns: Column[], rows: Summary[]}} props
 */
export function Objects({ label, columns, rows }) {
  /** @type {Column} */
  const name = { title: "Name", cell: ({ object }) => html`<${Link} to=${object.key}>${object.key.name}<//>` };
  /** @param {Summary} s */
  const projectOf = (s) => s.object.key.namespace;

  // Objects outside of any project have no heading, so they come first.
  const sorted = [...rows.filter((s) => !projectOf(s)), ...rows.filter(projectOf)];
  return html`<${Table} label=${label} columns=${[name, state, ...columns]} rows=${sorted} keyOf=${rowKey} projectOf=${projectOf} />`;
}

export const NoApps = () => html`<${EmptyOnceLoaded} title="No apps yet">
  <a href="#/new">Run an image</a>, or <a href="#/new/compose">paste a Compose file</a>.
<//>`;

/** @param {{list: ListPage}} props */
export function List({ list }) {
  const [filter, setFilter] = useState("");
  const all = rowsOf(useCluster(), list);
  /** @param {Summary} s */
  const words = (s) => [rowKey(s), s.object.key.namespace, s.state, ...(s.urls ?? [])].join(" ");
  const rows = all.filter((s) => s.object.key.name && words(s).includes(filter.toLowerCase()));
  const folded = all.filter((s) => !s.object.key.name);

  const create = list.page === "apps" ? "#/new" : "#/new/specs";
  let content = html`<${Objects} label=${list.title} columns=${list.columns} rows=${rows} />`;
  if (all.length === 0 && list.page === "apps") {
    content = html`<${NoApps} />`;
  } else if (all.length === 0) {
    content = html`<${EmptyOnceLoaded} title="No ${list.title.toLowerCase()} yet">${list.empty} <a href=${create}>Write a spec</a>.<//>`;
  } else if (rows.length === 0) {
    content = filter ? html`<${EmptyOnceLoaded} title="Nothing matches" />` : [];
  }

  return html`<${Heading} title=${list.title}>
      ${all.length > 5 && html`<input type="search" aria-label="Filter" placeholder="Filter" value=${filter}
        onInput=${(/** @type {any} */ e) => setFilter(e.target.value)} />`}
      ${list.page !== "machines" && html`<a class="button primary" href=${create}>New</a>`}
    <//>
    <div class="card">${content}</div>
    ${folded.map((s) => html`<${Pods} of=${s} title="Single pods in ${s.object.key.namespace}" />`)}
    ${list.page === "machines" && html`<p class="muted"><code>peer invite</code> prints the line that adds a machine.</p>`}`;
}
