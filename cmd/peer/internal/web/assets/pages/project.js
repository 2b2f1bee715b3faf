// The page of one project: its objects and its revisions.
import { useCluster } from "../core/cluster.js";
import { html } from "../core/html.js";
import { keyText } from "../core/keys.js";
import { Revisions } from "../panels/revisions.js";
import { Card, Heading, Table } from "../parts/layout.js";
import { ForkNote, Link, State } from "../parts/notes.js";
import { appColumns } from "./lists.js";

/** @import { Summary } from "../core/types.js" */

/** @type {import("../parts/layout.js").Column<Summary>[]} */
const columns = [
  { title: "Name", cell: ({ object }) => html`<${Link} to=${object.key}>${object.key.name}<//>` },
  { title: "Kind", style: "minor", cell: (s) => s.object.key.kind },
  { title: "State", cell: (s) => html`<${State} of=${s} />` },
  ...appColumns,
];

/** @param {{name: string}} props */
export function ProjectPage({ name }) {
  const workloads = useCluster().ofKinds(["Deployment", "Job", "Pod"]).filter(({ object: { key } }) => key.namespace === name && key.name);
  /** @param {Summary} s */
  const keyOf = (s) => keyText(s.object.key);

  return html`<${Heading} title=${name} above="Project" beside=${html`<${ForkNote} project=${name} />`} />
    ${workloads.length > 0 && html`<${Card} title="Apps and jobs">
      <${Table} label="Workloads" columns=${columns} rows=${workloads} keyOf=${keyOf} />
    <//>`}
    <${Revisions} project=${name} />`;
}
