// The panels that only one kind has.
import { every, useAnswer } from "../core/answer.js";
import { useCluster } from "../core/cluster.js";
import { duration, figure, size } from "../core/format.js";
import { html } from "../core/html.js";
import { child, field, keyText, members, shortName } from "../core/keys.js";
import { Card, Table } from "../parts/layout.js";
import { answered, Badge, Empty, EmptyOnceLoaded, Failed, Link, MachineLink, None, Time } from "../parts/notes.js";

/**
 * @import { Figures, Item, Status, Tone, VolumeData } from "../core/types.js"
 * @import { Column } from "../parts/layout.js"
 */

/**
 * Lists the runs of a job. Only the newest one can be red.
 * @param {{of: Item}} props
 */
export function Runs({ of }) {
  const old = useCluster().onlyOldFailure(of.key);
  const runs = members(of.status, "status.runs")
    .map((name) => ({ name, get: (/** @type {string} */ part) => field(of.status, `${child("status.runs", name)}.${part}`) }))
    .sort((a, b) => b.get("number") - a.get("number"));

  /** @type {(run: typeof runs[0]) => Tone} */
  const tone = (run) => {
    /** @type {Record<string, Tone>} */
    const tones = { succeeded: "good", running: "busy", failed: run === runs[0] && !old ? "critical" : "idle" };
    return tones[run.get("state")] ?? "idle";
  };
  /** @type {Column<typeof runs[0]>[]} */
  const columns = [
    { title: "Run", cell: (run) => run.name },
    { title: "State", cell: (run) => html`<${Badge} tone=${tone(run)}>${run.get("state")}<//>` },
    { title: "Began", cell: (run) => html`<${Time} ms=${run.get("started")} />` },
    { title: "Result", cell: (run) => run.get("message"), style: "minor" },
  ];
  return html`<${Card} title="Runs">
    ${runs.length > 0 ? html`<${Table} label="Runs" columns=${columns} rows=${runs} />` : html`<${Empty} title="It has not run yet" />`}
  <//>`;
}

/**
 * Returns the routes of a site.
 * @param {Item} site
 * @returns {{path: string, to: string}[]}
 */
export const routesOf = ({ fields }) => [
  { path: "/", to: field(fields, "spec.to") },
  ...members(fields, "spec.routes").map((name) => child("spec.routes", name))
    .map((at) => ({ path: field(fields, `${at}.path`), to: field(fields, `${at}.to`) })),
].filter((route) => route.to);

/**
 * Links to the deployment or service of a route.
 * @param {{site: Item, to: string}} props
 */
export function Backend({ site, to }) {
  const cluster = useCluster();
  const key = ["Service", "Deployment"].map((kind) => ({ ...site.key, kind, name: to.split(":")[0] })).find(cluster.find);
  return key ? html`<${Link} to=${key}>${to}<//>` : to;
}

/** @param {{of: Item}} props */
export function Routes({ of }) {
  /** @type {import("../core/answer.js").Answer<Status>} */
  const { value, failure } = useAnswer("status", { key: of.key, traffic: true }, every(useCluster(), 10));
  const rows = routesOf(of).map((route) => ({ ...route, figures: value?.traffic?.figures.find((f) => f.path === route.path) }));

  /** @type {(title: string, show: (figures: Figures) => string) => Column<typeof rows[0]>} */
  const measured = (title, show) => ({ title, style: "number", cell: ({ figures }) => (figures ? show(figures) : html`<${None} />`) });
  /** @type {Column<typeof rows[0]>[]} */
  const columns = [
    { title: "Path", cell: ({ path }) => html`<code>${path}</code>` },
    { title: "To", cell: ({ to }) => html`<${Backend} site=${of} to=${to} />` },
    measured("Requests", (f) => `${figure(f.perSecond)}/s`),
    measured("Failed", (f) => `${figure(100 * f.errorRate)} %`),
    measured("Median", (f) => duration(f.p50Ms)),
    measured("p99", (f) => duration(f.p99Ms)),
  ];
  return rows.length > 0 && html`<${Card} title="Routes">
    <${Failed} failure=${failure} /><${Table} label="Routes" columns=${columns} rows=${rows} />
  <//>`;
}

/** @param {{of: Item}} props */
export function Certificate({ of: { fields, status } }) {
  if ("status.expires" in status) return html`<span>expires <${Time} ms=${field(status, "status.expires")} /></span>`;
  if ("spec.tls.secret" in fields) return `from the secret ${field(fields, "spec.tls.secret")}`;
  if (field(fields, "spec.tls.passthrough")) return "the pod's";
  return html`<span class="muted">${"spec.tls.acme.email" in fields ? "not issued yet" : "none"}</span>`;
}

/** @param {VolumeData} d */
function roleOf(d) {
  if (d.sync === "catching up") return `${d.role} (catching up, ${d.syncPercent ?? 0} %)`;
  if (d.sync === "unknown") return `${d.role} (sync state unknown)`;
  return d.sync ? `${d.role} (${d.sync})` : d.role;
}

/** @param {VolumeData} d */
function asOf(d) {
  if (d.role === "home" || d.sync === "in sync") return "now";
  return d.role === "sync copy" ? "" : html`<${Time} ms=${d.timeMs} />`;
}

/** @param {VolumeData} d */
function usedBy(d) {
  if (d.role === "sync copy") return ""; // it is not mounted
  if (Number(d.countedMs) > 0) return html`${size(d.used)} <span class="muted">(<${Time} ms=${d.countedMs} />)</span>`;
  return `${size(d.used)}${Number(d.size) > 0 ? ` of ${size(d.size)}` : ""}`;
}

/** @param {{of: Item}} props */
export function Copies({ of }) {
  const answer = useAnswer("volumes", {}, `${of.status["status.generation"]} ${every(useCluster(), 15)}`);
  /** @type {Column<VolumeData>[]} */
  const columns = [
    { title: "Machine", cell: (d) => html`<${MachineLink} name=${d.machine} />` },
    { title: "Role", cell: roleOf },
    { title: "As of", cell: asOf },
    { title: "Used", cell: usedBy, style: "number" },
  ];

  return html`<${Card} title="Data">
    ${answered(answer, (/** @type {{data: VolumeData[]}} */ { data }) => {
      const rows = data.filter((d) => keyText(d.key) === keyText(of.key));
      if (rows.length === 0) return html`<${Empty} title="No reachable machine has data" />`;
      return html`<${Table} label="Data" columns=${columns} rows=${rows} />`;
    })}
  <//>`;
}

/**
 * Lists the pods that the overview names on a machine.
 * @param {{of: Item}} props
 */
export function PodsHere({ of }) {
  const cluster = useCluster();
  const pods = cluster.objects.flatMap(({ object, pods }) => pods.flatMap((group) => group.first
    .filter((pod) => pod.machine === of.key.name)
    .map(({ name }) => ({ key: { kind: "Pod", namespace: object.key.namespace, name }, phase: group.phase }))));
  const others = (cluster.machines.find((m) => m.name === of.key.name)?.pods ?? 0) - pods.length;

  return html`<${Card} title="Pods">
    ${pods.length === 0 && others <= 0 ? html`<${EmptyOnceLoaded} title="No pod is placed here" />` : html`<ul class="chips group">
      ${pods.map(({ key, phase }) => html`<li><${Link} to=${key}>${shortName(key)} <span class="muted">${phase}</span><//></li>`)}
      ${others > 0 && html`<li class="muted">and ${others} more</li>`}
    </ul>`}
  <//>`;
}
