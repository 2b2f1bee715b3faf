// A finding: its cause, its remedy, and the button for that.
import { useState } from "preact/hooks";
import { useCluster } from "../core/cluster.js";
import { count } from "../core/format.js";
import { html } from "../core/html.js";
import { keyText } from "../core/keys.js";
import { hrefOf } from "../core/route.js";
import { CommandButton } from "./command.js";
import { Link, Sentence, Time } from "./notes.js";

/** @import { Finding, Key, Problem, Tone } from "../core/types.js" */

/** The labels of the commands that a button runs, by their first words. The server has the binding list. */
const runs = {
  start: "Start", restart: "Restart", rollback: "Roll back", roll: "Roll", scale: "Scale", switch: "Switch", delete: "Delete",
  "job run": "Run now", "job cancel": "Cancel the run", "machine resume": "Resume", "machine drain": "Drain",
  "volume backup": "Back up now", "upgrade finish": "Continue the upgrade", "secret set": "Set the value",
  "alert test": "Send a test",
};

/** The commands that a tab stands for: its name, and the label of the button. */
const tabs = { edit: ["edit", "Edit"], logs: ["logs", "Read the logs"], history: ["history", "See the history"], why: ["", "See why"] };

/** @param {{text: string}} props */
function Copy({ text }) {
  const [copied, setCopied] = useState(false);
  const copy = () => navigator.clipboard.writeText(text).then(() => setCopied(true));
  return html`<button onClick=${copy}>${copied ? "Copied" : "Copy"}</button>`;
}

/**
 * Returns the key that a command names.
 * @param {string} text
 * @param {Key[]} known
 */
function keyNamed(text, known) {
  const [kind, ...rest] = text.split("/");
  const pod = { kind: "Pod", namespace: rest.length > 1 ? rest[0] : "default", name: rest.at(-1) ?? "" };
  return kind === "pod" ? pod : known.find((key) => keyText(key) === text);
}

/**
 * Leads to the object at fault, for a remedy without a command.
 * @param {{finding: Finding}} props
 */
function NextStep({ finding: { object, figures, remedy } }) {
  const other = keyNamed(figures.to ?? "", useCluster().objects.map((s) => s.object.key));
  if (other) return html`<div class="remedy"><a class="button" href=${hrefOf(other)}>Go to ${keyText(other)}</a></div>`;

  return remedy && object.kind !== "Machine" && html`<div class="remedy">
    <a class="button" href=${hrefOf(object, "edit")}>Edit</a><code>peer edit ${keyText(object)}</code>
  </div>`;
}

/**
 * Shows the command of a remedy, with a button that runs it or opens its tab. One with a blank, as USER, can only be copied.
 * @param {{command: string}} props
 */
function Remedy({ command }) {
  const { objects } = useCluster();
  const [program, ...args] = command.split(" ");
  const complete = program === "peer" && !/ [A-Z]{3,}\b|['"|;&<>]| -[a-z]/.test(command);
  const label = Object.entries(runs).find(([words]) => command.startsWith(`peer ${words} `) || command === `peer ${words}`)?.[1];
  const tab = Object.entries(tabs).find(([word]) => word === args[0])?.[1];
  const key = tab && keyNamed(args[1] ?? "", objects.map((s) => s.object.key));

  let button = html`<${Copy} text=${command} />`;
  if (tab && key) {
    button = html`<a class="button primary" href=${hrefOf(key, tab[0])}>${tab[1]}</a>`;
  } else if (complete && label) {
    const input = args[0] === "secret" ? `Value of ${args.at(-1)}` : undefined;
    button = html`<${CommandButton} primary command=${{ title: label, args, input, danger: args[0] === "delete" }}>${label}<//>`;
  }
  return html`<div class="remedy">${button}<code>${command}</code></div>`;
}

/**
 * Links to the other objects that suffer from a problem's cause.
 * @param {{object: Key, effects: Problem[]}} props
 */
function Effects({ object, effects }) {
  const others = new Map(effects.map(({ finding }) => [keyText(finding.object), finding.object]));
  others.delete(keyText(object));
  return others.size > 0 && html`<p class="muted effects">
    Also affected: ${[...others].map(([text, key], i) => html`${i > 0 && ", "}<${Link} to=${key}>${text}<//>`)}
  </p>`;
}

/** @param {{finding: Finding, tone: Tone, affected?: number, effects?: Problem[], named?: boolean}} props */
export function FindingNote({ finding, tone, affected = 0, effects = [], named }) {
  const label = { critical: "Critical", warning: "Warning", busy: "In progress", good: "Notice", idle: "Notice" }[tone];
  const prefix = `${keyText(finding.object)}: `;
  const headline = finding.headline || finding.rule;
  const cause = named && headline.startsWith(prefix) ? headline.slice(prefix.length) : headline;

  return html`<article class="finding ${tone}">
    <p class="about">
      <span class="badge ${tone}">${label}</span>
      ${named && html`<${Link} to=${finding.object}>${keyText(finding.object)}<//>`}
      ${affected > 1 && html`<span class="muted">${count(affected, finding.object.kind === "Machine" ? "object" : "pod")}</span>`}
      <span class="muted end">
        ${finding.code}${Number(finding.sinceMs) > 0 && html`${finding.code && " · "}<${Time} ms=${finding.sinceMs} />`}
      </span>
    </p>
    <p class="cause"><${Sentence} text=${cause} /></p>
    ${finding.detail && html`<p class="cause muted"><${Sentence} text=${finding.detail} /></p>`}
    <${Effects} object=${finding.object} effects=${effects} />
    ${finding.remedy && html`<p class="muted"><${Sentence} text=${finding.remedy} /></p>`}
    ${finding.command ? html`<${Remedy} command=${finding.command} />` : html`<${NextStep} finding=${finding} />`}
  </article>`;
}

/**
 * @param {Finding} finding
 * @returns {Tone}
 */
export const toneOfFinding = ({ severity }) => (severity === "critical" || severity === "warning" ? severity : "idle");
