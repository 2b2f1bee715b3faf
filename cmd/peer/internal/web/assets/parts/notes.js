// Small pieces of text: states, times, links, and what stands in for missing content.
import { useCluster } from "../core/cluster.js";
import { capital, relative } from "../core/format.js";
import { html } from "../core/html.js";
import { machineKey, shortName } from "../core/keys.js";
import { hrefOf, hrefOfProject } from "../core/route.js";

/** @import { Children, Key, Summary, Tone } from "../core/types.js" */

/** @param {{tone: Tone, children: Children}} props */
export const Badge = ({ tone, children }) => html`<span class="badge ${tone}">${children}</span>`;

/**
 * Shows the state of an object. One that the overview lacks has only its phase, which may hide its trouble.
 * @param {{of: Summary}} props
 */
export function State({ of }) {
  const tone = useCluster().tone(of);
  const { verdict, phase } = of.object;
  const hidden = verdict === "converged" && { critical: "not serving", warning: `${phase} with warning` }[/** @type {string} */ (tone)];
  return html`<${Badge} tone=${tone}>${of.state || hidden || phase}<//>`;
}

/** @param {{ms: number | string | undefined}} props */
export function Time({ ms }) {
  const { now } = useCluster();
  const date = new Date(Number(ms) || String(ms));
  if (Number(ms) === 0 || Number.isNaN(date.getTime())) return html`<${None} />`;
  return html`<time datetime=${date.toISOString()} title=${date.toLocaleString()}>${relative(date.getTime(), now)}</time>`;
}

/**
 * Shows the source and the end of a project that is a fork.
 * @param {{project: string}} props
 */
export function ForkNote({ project }) {
  const fork = useCluster().objects.find((s) => s.fork && s.object.key.namespace === project)?.fork;
  const end = Number(fork?.endsMs) > 0 && html`, ends <${Time} ms=${fork?.endsMs} />`;
  return fork && html`<span class="muted">${" "}fork of ${fork.source}${end}</span>`;
}

export const None = () => html`<span class="muted">–</span>`;

/** @param {{to: Key, tab?: string, children?: Children}} props */
export const Link = ({ to, tab, children }) => html`<a href=${hrefOf(to, tab)}>${children ?? shortName(to)}</a>`;

/** @param {{name: string}} props */
export const ProjectLink = ({ name }) => html`<a class="project" href=${hrefOfProject(name)}>${name}</a>`;

/** @param {{name?: string}} props */
export const MachineLink = ({ name }) => (name ? html`<${Link} to=${machineKey(name)} />` : html`<${None} />`);

/**
 * Shows a sentence of the peer. The parts in backticks are commands.
 * @param {{text: string}} props
 */
export const Sentence = ({ text }) => html`${text.split("`").map((part, i) => (i % 2 ? html`<code>${part}</code>` : part))}`;

/** @param {{title: string, children?: Children}} props */
export const Empty = ({ title, children }) => html`<div class="empty">
  <strong>${title}</strong>${children && html`<p>${children}</p>`}
</div>`;

export const Waiting = () => html`<p class="waiting" role="status">Loading…</p>`;

/**
 * Says that the overview has nothing of some sort, once it is complete.
 * @param {{title: string, children?: Children}} props
 */
export const EmptyOnceLoaded = (props) => (useCluster().partial ? html`<${Waiting} />` : html`<${Empty} ...${props} />`);

/** @param {{failure?: Error}} props */
export const Failed = ({ failure }) => failure && html`
  <p class="failure" role="alert"><${Sentence} text=${capital(failure.message)} /></p>`;

/**
 * Shows the last value of an answer, and its failure.
 * @template T
 * @param {import("../core/answer.js").Answer<T>} answer
 * @param {(value: T) => Children} show
 */
export function answered({ value, failure }, show) {
  return html`<${Failed} failure=${failure} />${value === undefined ? !failure && html`<${Waiting} />` : show(value)}`;
}
