// The objects that stay when an app is deleted.
import { useCluster } from "../core/cluster.js";
import { html } from "../core/html.js";
import { field, keyText } from "../core/keys.js";
import { Actions } from "../parts/actions.js";
import { Card, Table } from "../parts/layout.js";
import { Link } from "../parts/notes.js";

/** @import { Item, Key } from "../core/types.js" */

/** @type {Record<string, (o: Item, app: Key) => boolean>} */
const belongs = {
  Site: (o, app) => String(field(o.fields, "spec.to")).startsWith(`${app.name}:`)
    && !Object.keys(o.fields).some((path) => /^spec\.(routes|split|redirects)\./.test(path)), // these may serve other apps
  Secret: (o, app) => o.key.name === `${app.name}-variables`,
  Volume: (o, app) => field(o.fields, "spec.owner") === keyText(app),
};

/** @type {import("../parts/layout.js").Column<Item>[]} */
const columns = [
  { title: "Object", cell: (o) => html`<${Link} to=${o.key}>${keyText(o.key)}<//>` },
  { title: "Actions", style: "buttons", cell: (o) => html`<${Actions} of=${o} all />` },
];

/** @param {{app: Key}} props */
export function Leftovers({ app }) {
  const rows = useCluster().objects.map((s) => s.object).filter((o) => o.key.namespace === app.namespace && belongs[o.key.kind]?.(o, app));
  const aside = html`<span class="muted">A new app with this name uses them again.</span>`;
  return rows.length > 0 && html`<${Card} title="Left over" aside=${aside}>
    <${Table} label="Objects of the deleted app" columns=${columns} rows=${rows} />
  <//>`;
}
