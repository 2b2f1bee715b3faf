// The last overview, as the parts of the page use it.
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { keyText } from "./keys.js";

/**
 * @import { Key, Overview, Problem, Summary, Tone } from "./types.js"
 * @typedef {ReturnType<typeof index>} ClusterState
 */

/** These codes tell of an event that is over. After a day, they no longer count as trouble. */
const events = ["JobFailed", "RolledBack"];
const dayMs = 86400e3;

/** @param {Problem} p */
export const withEffects = (p) => [p, ...(p.effects ?? [])];

/** @param {Overview} overview */
function index(overview) {
  const now = Number(overview.view.timeMs);
  const byKey = new Map(overview.objects.map((s) => [keyText(s.object.key), s]));

  /** @param {Problem} p */
  const isOld = ({ finding }) => events.includes(finding.code) && Number(finding.sinceMs) > 0 && now - Number(finding.sinceMs) > dayMs;
  const effects = new Set(overview.problems.flatMap((p) => p.effects ?? []).map((p) => p.id));
  const causes = overview.problems.filter((p) => !effects.has(p.id));
  const troubles = causes.filter((p) => p.finding.severity !== "notice" && !p.silenced && !withEffects(p).every(isOld));
  const all = causes.flatMap(withEffects);
  const old = new Set(all.filter(isOld).map((p) => keyText(p.finding.object)));
  const intended = new Set(all.filter((p) => p.intended).map((p) => keyText(p.finding.object)));
  const silenced = new Set(all.filter((p) => p.silenced && p.finding.severity !== "notice").map((p) => keyText(p.finding.object)));
  const worst = new Map(troubles.flatMap(withEffects).reverse().map((p) => [keyText(p.finding.object), p.finding.severity]));

  return {
    ...overview,
    /** The time at the peer, in milliseconds. */
    now,
    /** The problems that need a person, and the others. */
    troubles,
    remarks: causes.filter((p) => !troubles.includes(p) && !p.silenced),
    silenced: causes.filter((p) => p.silenced),

    /** @param {Key} key */
    find: (key) => byKey.get(keyText(key)),
    /** @param {string[]} kinds */
    ofKinds: (kinds) => overview.objects.filter((s) => kinds.includes(s.object.key.kind)),
    /** @param {Key} key */
    onlyOldFailure: (key) => old.has(keyText(key)) && !worst.has(keyText(key)),

    /**
     * @param {Summary} summary
     * @returns {Tone}
     */
    tone({ object, severity, pods }) {
      const key = keyText(object.key);
      if (!object.key.name) return worstTone(pods.map(toneOf));
      if (worst.has(key)) return severity === "critical" ? severity : /** @type {Tone} */ (worst.get(key));

      if (silenced.has(key)) return "idle";

      const tone = toneOf({ ...object, severity });
      return old.has(key) || (tone === "critical" && intended.has(key)) ? "idle" : tone; // as one that waits for a stopped object
    },
  };
}

/**
 * Returns the tone of an object or a group of pods.
 * @param {{verdict: string, phase: string, severity: string}} state
 * @returns {Tone}
 */
export function toneOf({ verdict, phase, severity }) {
  if (severity === "critical" || verdict === "failed" || verdict === "blocked") return "critical";
  if (severity === "warning" || phase.endsWith(" failed")) return "warning";
  if (verdict === "progressing") return "busy";
  return ["stopped", "completed", "asleep", "drained"].includes(phase) ? "idle" : "good";
}

/** @type {Tone[]} */
export const tones = ["critical", "warning", "busy", "good", "idle"];

/** @param {Tone[]} list */
export const worstTone = (list) => tones.find((tone) => list.includes(tone)) ?? "idle";

/** @type {WeakMap<Overview, ClusterState>} */
const indexes = new WeakMap();

/** @param {Overview} overview */
export function clusterOf(overview) {
  if (!indexes.has(overview)) indexes.set(overview, index(overview));
  return indexes.get(overview);
}

export const Cluster = createContext(/** @type {ClusterState | undefined} */ (undefined));

/** Returns the cluster. Pages are shown only once there is one. */
export const useCluster = () => /** @type {ClusterState} */ (useContext(Cluster));
