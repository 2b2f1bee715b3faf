// The buttons of each kind of object.
import { html } from "../core/html.js";
import { field, keyText } from "../core/keys.js";
import { CommandButton } from "./command.js";

/**
 * @import { Item } from "../core/types.js"
 * @typedef {Omit<import("./command.js").Command, "title"> & {label: string}} Action
 */

/**
 * @param {Item} o
 * @returns {Action[]}
 */
function ofWorkload(o) {
  const key = keyText(o.key);
  if (o.phase === "stopped") return [{ label: "Start", args: ["start", key] }];
  return [
    { label: "Restart", args: ["restart", key], effect: "The containers restart in place, one pod after the other." },
    { label: "Stop", args: ["stop", key], effect: "The containers stop. Addresses and data stay.", danger: true },
  ];
}

/** @type {Record<string, (o: Item) => Action[]>} */
const byKind = {
  Deployment: ofWorkload,
  Pod: ofWorkload,
  Job: (o) => [
    { label: "Run now", args: ["job", "run", keyText(o.key)] },
    ...(field(o.status, "status.last") === "running" ? [{ label: "Cancel", args: ["job", "cancel", keyText(o.key)], danger: true }] : []),
  ],
  Machine: (o) => [
    field(o.fields, "lifecycle.target") === "drained"
      ? { label: "Resume", args: ["machine", "resume", o.key.name], effect: "The machine accepts pods again." }
      : { label: "Drain", args: ["machine", "drain", o.key.name], effect: "Its pods and volumes move to other machines.", plans: true },
  ],
  Volume: (o) => ("spec.backup.to" in o.fields ? [{ label: "Back up now", args: ["volume", "backup", keyText(o.key)] }] : []),
  Alert: (o) => [{ label: "Send a test", args: ["alert", "test", keyText(o.key)] }],
};

/** @type {Record<string, string>} */
const deletionEffects = {
  Deployment: "Its pods end. Its sites, secrets and volumes stay until you delete them too.",
  Secret: "Its values go with it. For 24 hours, a rollback brings them back.",
  Volume: "Its data goes with it. For 24 hours, a rollback brings that back.",
};

/**
 * Shows the buttons of an object. On its own page, it can be deleted too.
 * @param {{of: Item, all?: boolean}} props
 */
export function Actions({ of, all }) {
  const actions = byKind[of.key.kind]?.(of) ?? [];
  const consent = of.key.kind === "Secret" || of.key.kind === "Volume" ? ["--yes"] : []; // the dialog has asked
  if (all && of.key.kind !== "Machine") {
    actions.push({ label: "Delete", args: ["delete", keyText(of.key), ...consent], effect: deletionEffects[of.key.kind], danger: true });
  }

  return actions.map(({ label, ...command }) => html`
    <${CommandButton} key=${label} command=${{ ...command, title: `${label}: ${keyText(of.key)}` }}>${label}<//>`);
}
