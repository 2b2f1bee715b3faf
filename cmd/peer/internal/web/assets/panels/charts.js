// Charts of the history that the machines keep.
import { useEffect, useRef, useState } from "preact/hooks";
import { every, useAnswer } from "../core/answer.js";
import { useCluster } from "../core/cluster.js";
import { duration, figure, size } from "../core/format.js";
import { html } from "../core/html.js";
import { Card } from "../parts/layout.js";
import { answered, Empty } from "../parts/notes.js";

/**
 * @import { Key, Series } from "../core/types.js"
 * @typedef {{title: string, lines: [name: string, label: string][], format: (value: number) => string, binary?: boolean}} Kind
 * @typedef {{label: string, values: (number | null)[]}} Line
 */

/** @type {Kind[]} */
const kinds = [
  { title: "Requests", lines: [["requests", "all"], ["errors", "failed"]], format: (n) => `${figure(n)}/s` },
  { title: "Latency", lines: [["latency_p50", "median"], ["latency_p99", "p99"]], format: (n) => duration(1000 * n) },
  { title: "Processor", lines: [["cpu", "cores"]], format: figure },
  { title: "Memory", lines: [["memory", "used"]], format: size, binary: true },
  { title: "Network", lines: [["received", "in"], ["sent", "out"]], format: (n) => `${size(n)}/s`, binary: true },
  { title: "Disk", lines: [["disk_used", "used"], ["disk_size", "size"]], format: size, binary: true },
];

const ranges = { Hour: 3600e3, Day: 86400e3, Week: 7 * 86400e3 };

// The canvas can't use the style sheet. These colours suit both themes.
const strokes = ["#6573e8", "#d9822b"];
const [labelColour, gridColour] = ["#808796", "#80879626"];
const powersOfTwo = Array.from({ length: 50 }, (_, i) => 2 ** i);

/**
 * @param {Kind} kind
 * @param {Line[]} lines
 * @param {(index: number | undefined) => void} onPoint
 * @returns {Omit<import("uplot").Options, "width">}
 */
function optionsOf(kind, lines, onPoint) {
  const axis = { stroke: labelColour, font: "11px system-ui", ticks: { show: false }, grid: { stroke: gridColour, width: 1 } };
  /** @type {(plot: import("uplot"), ticks: number[], axis: number, space: number, step: number) => string[]} */
  const times = (_plot, ticks, _axis, _space, step) => ticks.map((t) => new Date(1000 * t).toLocaleString("en-GB", step >= 86400
    ? { weekday: "short" }
    : { hour: "2-digit", minute: "2-digit", second: step < 60 ? "2-digit" : undefined }));

  return {
    height: 130, padding: [10, 24, 0, 0], legend: { show: false }, cursor: { y: false, drag: { x: false } },
    scales: { y: { range: (_plot, _min, max) => [0, max > 0 ? 1.15 * max : 1] } },
    axes: [
      { ...axis, size: 26, gap: 9, space: 80, grid: { show: false }, values: times },
      { ...axis, size: 64, space: 28, incrs: kind.binary ? powersOfTwo : undefined, values: (_plot, ticks) => ticks.map(kind.format) },
    ],
    series: [{}, ...lines.map((_, i) => ({
      stroke: strokes[i], fill: i === 0 ? `${strokes[0]}1f` : undefined, width: 1.5,
      points: { show: (/** @type {import("uplot")} */ plot) => [...plot.data[i + 1]].filter((v) => v !== null).length < 3 },
    }))],
    hooks: { setCursor: [(plot) => onPoint(plot.cursor.idx ?? undefined)] },
  };
}

/** @param {{kind: Kind, times: number[], lines: Line[]}} props */
function Chart({ kind, times, lines }) {
  const element = useRef(/** @type {HTMLElement | null} */ (null));
  const [plot, setPlot] = useState(/** @type {import("uplot") | undefined} */ (undefined));
  const [point, setPoint] = useState(/** @type {number | undefined} */ (undefined));

  useEffect(() => {
    const box = /** @type {HTMLElement} */ (element.current);
    const options = optionsOf(kind, lines, setPoint);
    const made = import("uplot").then(({ default: Plot }) => new Plot({ ...options, width: box.clientWidth }, [], box));
    const sizes = new ResizeObserver(() => made.then((p) => p.setSize({ width: box.clientWidth, height: p.height })));
    sizes.observe(box);
    made.then(setPlot);
    return () => {
      sizes.disconnect();
      made.then((p) => p.destroy());
    };
  }, []);
  useEffect(() => plot?.setData([times, ...lines.map((l) => l.values)]), [plot, times.at(-1), JSON.stringify(lines)]);

  return html`<figure class="chart">
    <figcaption>
      <b>${kind.title}</b>
      ${lines.map(({ label, values }, i) => {
        const value = point === undefined ? values.slice(-3).filter((v) => v !== null).at(-1) : values[point];
        const text = typeof value === "number" ? kind.format(value) : "–";
        return html`<span><i style=${{ background: strokes[i] }} />${text} <span class="muted">${label}</span></span>`;
      })}
    </figcaption>
    <div ref=${element} aria-hidden="true" />
  </figure>`;
}

/** @param {Series} answer */
function charts({ startMs, stepMs, series, missing }) {
  // The charts begin with the first value, so a young object fills them.
  const starts = series.map((s) => s.values.findIndex((v) => typeof v === "number")).filter((i) => i >= 0);
  const length = series[0]?.values.length ?? 0;
  const first = Math.max(Math.min(...starts, length - 4), 0);
  const times = Array.from({ length: length - first }, (_, i) => (Number(startMs) + (first + i) * Number(stepMs)) / 1000);

  const shown = kinds.flatMap((kind) => {
    const lines = kind.lines.map(([name, label]) => {
      const values = series.find((s) => s.name === name)?.values.slice(first) ?? times.map(() => null);
      return { label, values: values.map((v) => (typeof v === "number" ? v : null)) };
    });
    return lines[0].values.some((v) => v !== null) ? [html`<${Chart} key=${kind.title} kind=${kind} times=${times} lines=${lines} />`] : [];
  });

  const gaps = Object.entries(missing).map(([machine, why]) => `${machine} ${why}`);
  return html`${shown.length > 0 ? html`<div class="charts">${shown}</div>` : html`<${Empty} title="Nothing was measured in this time" />`}
    ${gaps.length > 0 && html`<footer class="muted">Left out: ${gaps.join("; ")}.</footer>`}`;
}

/** @param {{target?: Key}} props */
export function Charts({ target }) {
  const cluster = useCluster();
  const [range, setRange] = useState("Hour");
  const [opened] = useState(cluster.now);
  const sinceMs = range === "Hour" ? 0 : opened - ranges[/** @type {keyof typeof ranges} */ (range)];
  const answer = useAnswer("series", { key: target, sinceMs }, every(cluster, range === "Hour" ? 10 : 120));

  const choice = html`<div class="segments" role="group" aria-label="Time range">
    ${Object.keys(ranges).map((name) => html`<button aria-pressed=${name === range} onClick=${() => setRange(name)}>${name}</button>`)}
  </div>`;
  return html`<${Card} title="Usage" aside=${choice}>${answered(answer, charts)}<//>`;
}
