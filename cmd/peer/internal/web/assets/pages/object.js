// The page of one object, with its tabs.
import { useAnswer } from "../core/answer.js";
import { useCluster } from "../core/cluster.js";
import { size } from "../core/format.js";
import { html } from "../core/html.js";
import { field, images, keyText } from "../core/keys.js";
import { hrefOf } from "../core/route.js";
import { Charts } from "../panels/charts.js";
import { Editor } from "../panels/editor.js";
import { Lifecycle } from "../panels/graph.js";
import { History } from "../panels/history.js";
import { Certificate, Copies, PodsHere, Routes, Runs } from "../panels/kinds.js";
import { Past } from "../panels/past.js";
import { Leftovers } from "../panels/leftovers.js";
import { Logs } from "../panels/logs.js";
import { groupsOf, Pods } from "../panels/pods.js";
import { Values } from "../panels/secrets.js";
import { Terminal } from "../panels/terminal.js";
import { Variables } from "../panels/variables.js";
import { Why } from "../panels/why.js";
import { Actions } from "../parts/actions.js";
import { CommandButton } from "../parts/command.js";
import { Facts, Heading } from "../parts/layout.js";
import { answered, Empty, Failed, Link, MachineLink, ProjectLink, State, Time } from "../parts/notes.js";
import { Replicas } from "../parts/replicas.js";
import { Urls } from "../parts/urls.js";

/** @import { Children, Item, Key, ObjectState, Status, Summary } from "../core/types.js" */

const workloads = ["Deployment", "Job", "Pod"];
const measured = [...workloads, "Machine", "Site", "Volume"];

/** @type {Record<string, ((props: {of: Item}) => Children)[]>} */
const panels = { Job: [Runs], Site: [Routes], Volume: [Copies, Past], Machine: [PodsHere], Secret: [Values] };

/** @param {{of: Item}} props */
function Particulars({ of }) {
  const cluster = useCluster();
  /** @param {string} path */
  const get = (path) => field(of.fields, path) ?? field(of.status, path);
  /** @param {string} path */
  const time = (path) => get(path) && html`<${Time} ms=${get(path)} />`;

  const parent = cluster.objects.find((s) => keyText(s.object.key) === get("spec.parent.object"))?.object.key;
  const machine = of.key.kind === "Machine" ? cluster.machines.find((m) => m.name === of.key.name) : undefined;
  return html`<${Facts} of=${[
    ["Part of", parent && html`<${Link} to=${parent}>${keyText(parent)}<//>`],
    ["Project", of.key.kind === "Namespace" && html`<${ProjectLink} name=${of.key.name} />`],
    ["Image", images(of.fields).join(", ")],
    ["Hosts", of.key.kind === "Site" && (get("spec.hosts")?.join(", ") ?? "all")],
    ["Certificate", of.key.kind === "Site" && html`<${Certificate} of=${of} />`],
    ["Machine", get("status.machine") && html`<${MachineLink} name=${get("status.machine")} />`],
    ["Address", get("status.address")],
    ["Schedule", get("spec.schedule") ?? get("spec.backup.schedule")],
    ["Next run", time("status.next")],
    ["Size", get("spec.size")],
    ["Last backup", time("status.backup.time")],
    ["Rank", machine && `${machine.rank}${machine.voter ? ", voter" : ""}`],
    ["Capacity", machine && `${Number(machine.cpuMilli) / 1000} cores, ${size(machine.memory)}`],
    ["System", machine && [get("status.os"), get("status.kernel")].filter(Boolean).join(", ")],
    ["Version", machine?.version],
    ["Revision", of.rev],
    ["Created", html`<${Time} ms=${of.createdMs} />`],
  ]} />`;
}

/**
 * Shows the lifecycle of a workload's pod in the worst state, which says more than the workload's own.
 * @param {{of: Summary}} props
 */
function PodLifecycle({ of }) {
  const name = groupsOf(of)[0]?.first[0]?.name;
  /** @type {import("../core/answer.js").Answer<Status>} */
  const { value, failure } = useAnswer("status", name ? { key: { ...of.object.key, kind: "Pod", name } } : undefined, useCluster().now);
  return html`<${Failed} failure=${failure} />
    ${value && html`<${Lifecycle} title="Lifecycle of ${name}" steps=${value.objects[0].steps} />`}`;
}

/** @param {{state: ObjectState, summary: Summary}} props */
function SummaryTab({ state, summary }) {
  const { key } = state.object;
  const hasPods = key.kind === "Deployment" || (key.kind !== "Pod" && summary.pods.length > 0);
  const replicas = key.kind === "Deployment" && html`<span class="muted">Replicas</span><${Replicas} of=${state.object} />`;

  // The keys let a part move without loading again.
  const urls = html`<${Urls} key="urls" of=${summary} />`;
  const facts = html`<${Particulars} key="facts" of=${state.object} />`;
  const own = panels[key.kind]?.map((panel) => html`<${panel} of=${state.object} />`);
  const pods = hasPods && html`<${Pods} key="pods" of=${summary} aside=${replicas} />`;
  const charts = measured.includes(key.kind) && html`<${Charts} key="charts" target=${key} />`;
  const graph = hasPods ? html`<${PodLifecycle} key="graph" of=${summary} />` : html`<${Lifecycle} key="graph" steps=${state.steps} />`;

  const inProgress = [state.object, ...summary.pods].some(({ verdict }) => verdict !== "converged");
  const ofApp = inProgress ? [graph, urls, pods, charts, facts] : [urls, pods, charts, facts, graph];
  const isApp = key.kind === "Deployment" || key.kind === "Pod";
  return html`<${Why} state=${state}>${isApp ? ofApp : [urls, facts, own, pods, charts, graph]}<//>`;
}

/**
 * Returns the tabs of an object: the name in the address, the label, and the content.
 * @param {ObjectState} state
 * @param {Summary} summary
 * @returns {[string, string, Children][]}
 */
function tabsOf(state, summary) {
  const { object } = state;
  const { key, rev } = object;
  const isWorkload = workloads.includes(key.kind);
  const running = groupsOf(summary).reverse().filter((group) => !["completed", "stopped"].includes(group.phase));
  const pods = key.kind === "Pod" ? [key.name] : running.flatMap((group) => group.first.map((pod) => pod.name));

  /** @type {[string, string, Children][]} */
  const all = [
    ["", "Summary", html`<${SummaryTab} state=${state} summary=${summary} />`],
    ["logs", key.kind === "Site" ? "Requests" : "Logs", (isWorkload || key.kind === "Site") && html`<${Logs} target=${key} />`],
    ["terminal", "Terminal", isWorkload && html`<${Terminal} of=${object} pods=${pods} />`],
    ["variables", "Variables", isWorkload && html`<${Variables} of=${object} />`],
    ["history", "History", html`<${History} target=${key} rev=${rev} />`],
    ["edit", "Spec", html`<${Editor} target=${key} rev=${rev} />`],
  ];
  return all.filter(([, , content]) => content);
}

/** @param {Key} key */
const placeOf = (key) => (key.namespace ? html`${key.kind} in <${ProjectLink} name=${key.namespace} />` : key.kind);

/** @param {{target: Key}} props */
function Missing({ target }) {
  const command = { title: `Restore ${keyText(target)}`, args: ["rollback", keyText(target)], effect: "It gets its last spec again." };
  return html`<${Heading} title=${target.name} above=${placeOf(target)}>
      <${CommandButton} command=${command}>Undo its deletion<//>
    <//>
    <${Empty} title="${keyText(target)} does not exist" />
    ${target.kind === "Deployment" && html`<${Leftovers} app=${target} />`}
    <${History} target=${target} rev="" />`;
}

/** @param {{target: Key, tab?: string}} props */
export function ObjectPage({ target, tab = "" }) {
  const cluster = useCluster();
  /** @type {import("../core/answer.js").Answer<Status>} */
  const answer = useAnswer("status", { key: target }, cluster.now);
  const above = placeOf(target);

  if (answer.failure?.code === "NotFound") return html`<${Missing} target=${target} />`;
  if (!answer.value) return html`<${Heading} title=${target.name} above=${above} />${answered(answer, () => null)}`;

  const [state] = answer.value.objects;
  const summary = cluster.find(target) ?? { object: state.object, severity: state.severity, pods: [] };
  const tabs = tabsOf(state, summary);
  const [chosen, , content] = tabs.find(([name]) => name === tab) ?? tabs[0];
  return html`<${Heading} title=${target.name} above=${above} beside=${html`<${State} of=${summary} />`}>
      <${Actions} of=${state.object} all />
    <//>
    <${Failed} failure=${answer.failure} />
    <nav class="tabs" aria-label="Tabs">
      ${tabs.map(([name, label]) => html`
        <a href=${hrefOf(target, name)} aria-current=${name === chosen ? "page" : undefined}>${label}</a>`)}
    </nav>
    ${content}`;
}
