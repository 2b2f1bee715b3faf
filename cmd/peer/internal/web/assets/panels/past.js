// The earlier states of a volume.
import { every, useAnswer } from "../core/answer.js";
import { useCluster } from "../core/cluster.js";
import { size } from "../core/format.js";
import { html } from "../core/html.js";
import { field, keyText } from "../core/keys.js";
import { CommandButton } from "../parts/command.js";
import { Card, Table } from "../parts/layout.js";
import { answered, Empty, MachineLink, Time } from "../parts/notes.js";

/**
 * @import { Item, VolumeData } from "../core/types.js"
 * @import { Column } from "../parts/layout.js"
 * @typedef {{id: string, kind: string, timeMs: string, machine?: string, bytes?: string}} State
 */

const earlierRoles = ["timed snapshot", "snapshot", "set aside", "discarded", "copy"];

/**
 * Lists the states among a volume's data and its backups, newest first.
 * @param {VolumeData[]} data
 * @param {{id: string, timeMs: string}[]} backups
 * @returns {State[]}
 */
function statesOf(data, backups) {
  const onMachines = data.filter((d) => earlierRoles.includes(d.role)).map((d) => ({
    id: `${d.machine}/${d.name}`, kind: d.role, timeMs: d.timeMs, machine: d.machine, bytes: d.role === "timed snapshot" ? d.own : d.used,
  }));
  const all = [...onMachines, ...backups.map(({ id, timeMs }) => ({ id, kind: "backup", timeMs }))];
  const once = all.filter((state, i) => all.findIndex(({ id }) => id === state.id) === i);
  const now = Date.now(); // data that was just set aside has no time yet
  return once.sort((a, b) => (Number(b.timeMs) || now) - (Number(a.timeMs) || now));
}

/** @param {{of: Item}} props */
export function Past({ of }) {
  const cluster = useCluster();
  const home = field(of.status, "status.machine");
  const listed = useAnswer("volumes", { pastOf: of.key }, `${of.status["status.generation"]} ${every(cluster, 15)}`);
  const isHomeDown = listed.value?.view?.unreachable?.includes(home) ?? false;

  // Without a machine, the one that answers opens the repository.
  const request = "spec.backup.to" in of.fields && listed.value ? { key: of.key, machine: isHomeDown ? "" : home } : undefined;
  const saved = useAnswer("backups", request, of.status["status.backup.snapshot"]);

  /** @param {State} state */
  const restore = ({ id, kind }) => ({
    title: `Restore ${keyText(of.key)}`, args: ["volume", "restore", keyText(of.key), "--at", id], danger: true,
    effect: `Its pods restart with the data of this ${kind === "set aside" || kind === "discarded" ? "time" : kind}. `
      + "The present data is set aside, not deleted.",
  });
  /** @type {Column<State>[]} */
  const columns = [
    { title: "Time", cell: ({ timeMs }) => (Number(timeMs) > 0 ? new Date(Number(timeMs)).toLocaleString() : "") },
    { title: "Age", cell: ({ timeMs }) => html`<${Time} ms=${timeMs} />`, style: "minor" },
    { title: "Kind", cell: ({ kind }) => kind },
    { title: "Place", cell: ({ id, machine }) => (machine ? html`<${MachineLink} name=${machine} />` : html`<code>${id}</code>`) },
    { title: "Own size", cell: ({ bytes }) => (bytes === undefined ? "" : size(bytes)), style: "number" },
    { title: "Actions", cell: (state) => html`<${CommandButton} command=${restore(state)}>Restore<//>`, style: "buttons" },
  ];

  return html`<${Card} title="Earlier states">
    ${isHomeDown && html`<p class="muted">Its home ${home} can't be reached, so the snapshots there are not listed.</p>`}
    ${request && !saved.value && answered(saved, () => "")}
    ${answered(listed, (/** @type {{data: VolumeData[]}} */ { data }) => {
      const rows = statesOf(data, saved.value?.backups ?? []);
      if (rows.length === 0) return html`<${Empty} title="There is no earlier state yet" />`;
      return html`<${Table} label="Earlier states" columns=${columns} rows=${rows} keyOf=${(/** @type {State} */ s) => s.id} />`;
    })}
  <//>`;
}
