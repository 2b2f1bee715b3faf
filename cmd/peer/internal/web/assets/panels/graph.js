// The lifecycle of an object as a graph: each step stands to the right of those that it requires.
import { duration } from "../core/format.js";
import { html } from "../core/html.js";
import { Card } from "../parts/layout.js";

/**
 * @import { Step, Tone } from "../core/types.js"
 * @typedef {{step: Step, x: number, y: number, width: number, after: Node[], before: Set<Node>, column: number}} Node
 */

const [nodeHeight, rowHeight, gap, letter] = [38, 48, 30, 6.8];

/** @type {Record<string, Tone>} */
const tones = { done: "good", running: "busy", ready: "busy", undoing: "busy", retrying: "warning", blocked: "critical" };

/**
 * Returns the nodes of some steps. A node's after lists its direct requirements, and before all of them.
 * @param {Step[]} steps
 */
function nodesOf(steps) {
  /** @type {Map<string, Node>} */
  const nodes = new Map();
  /** @type {(name: string) => Node[]} */
  const visit = (name) => {
    const step = steps.find((s) => s.step === name);
    if (step && !nodes.has(name)) {
      const required = step.requires.flatMap(visit); // a lifecycle has no cycle
      const indirect = new Set(required.flatMap((n) => [...n.before]));
      nodes.set(name, {
        step, x: 0, y: 0, width: 0, after: required.filter((n) => !indirect.has(n)), before: new Set([...required, ...indirect]),
        column: Math.max(-1, ...required.map((n) => n.column)) + 1,
      });
    }
    const node = nodes.get(name);
    return node ? [node] : [];
  };
  return steps.flatMap((s) => visit(s.step));
}

/**
 * Places nodes in columns, and returns the size of the drawing.
 * @param {Node[]} nodes
 */
function place(nodes) {
  /** @param {Node} node */
  const nextColumn = (node) => Math.min(nodes.length, ...nodes.filter((n) => n.after.includes(node)).map((n) => n.column));
  for (const node of nodes.filter((n) => n.after.length === 0 && nextColumn(n) < nodes.length)) node.column = nextColumn(node) - 1;

  const columns = Array.from({ length: Math.max(...nodes.map((n) => n.column)) + 1 }, (_, i) => nodes.filter((n) => n.column === i));
  const rows = Math.max(...columns.map((c) => c.length));
  let x = 1;
  for (const column of columns) {
    column.sort((a, b) => nextColumn(a) - nextColumn(b)); // long edges then run below the next columns
    const width = Math.max(70, ...column.map((n) => n.step.step.length * letter)) + 18;
    column.forEach((node, row) => Object.assign(node, { x, y: 1 + row * rowHeight, width }));
    x += width + gap;
  }
  return { width: x - gap + 1, height: (rows - 1) * rowHeight + nodeHeight + 2 };
}

/** @type {(from: Node, to: Node) => string} */
function edge(from, to) {
  const [x, y, endY] = [from.x + from.width, from.y + nodeHeight / 2, to.y + nodeHeight / 2];
  return `M${x},${y} H${to.x - gap} C${to.x - gap / 2},${y} ${to.x - gap / 2},${endY} ${to.x},${endY}`;
}

/** @param {Step} step */
function detail({ state, startedMs, finishedMs }) {
  const took = Number(finishedMs) - Number(startedMs);
  return state === "done" && Number(startedMs) > 0 && took > 0 ? duration(took) : state;
}

/** @param {{steps: Step[], title?: string}} props */
export function Lifecycle({ steps, title = "Lifecycle" }) {
  const nodes = nodesOf(steps.filter((s) => s.state !== "idle"));
  if (nodes.length < 2) return null;
  const { width, height } = place(nodes);

  const summary = nodes.map(({ step }) => `${step.step}: ${step.state}`).join(", ");
  const active = steps.filter((s) => s.message && s.state !== "done" && s.state !== "idle");
  return html`<${Card} title=${title}>
    <div class="scroll graph" tabindex="0" role="group" aria-label="Steps">
      <svg role="img" aria-label=${summary} viewBox="0 0 ${width} ${height}"
        style=${{ maxWidth: `${width}px`, minWidth: `${0.8 * width}px` }}>
        ${nodes.flatMap((to) => to.after.map((from) => html`<path d=${edge(from, to)} />`))}
        ${nodes.map(({ step, x, y, width }) => html`<g key=${step.step}
          class=${tones[step.state] ?? "idle"} transform="translate(${x},${y})">
          <title>${[step.step, step.state, step.machine && `on ${step.machine}`, step.message].filter(Boolean).join(" ")}</title>
          <rect width=${width} height=${nodeHeight} rx=${step.target ? nodeHeight / 2 : 6} />
          <text x=${width / 2} y="16">${step.step}</text>
          <text x=${width / 2} y="30" class="detail">${detail(step)}</text>
        </g>`)}
      </svg>
    </div>
    ${active.map((s) => html`<footer class="muted"><b>${s.step}</b>: ${s.message}</footer>`)}
  <//>`;
}
