// The difference between a project's present specs and those of an earlier revision.
import { keyText } from "./keys.js";

/**
 * @import { FieldDiff, Key, Revision } from "./types.js"
 * @typedef {{key: Key, verb: "Change" | "Delete" | "Restore" | "Keep", diff: FieldDiff[]}} Reversal
 */

/**
 * Returns the fields that some changes have left different, each from its last value back to its first.
 * @param {Revision["changes"]} changes oldest first
 */
function reversedDiff(changes) {
  /** @type {Map<string, FieldDiff>} */
  const byPath = new Map();
  for (const diff of changes.flatMap((change) => change.diff)) {
    byPath.set(diff.path, { path: diff.path, old: diff.new, new: byPath.get(diff.path)?.new ?? diff.old });
  }
  return [...byPath.values()].filter((diff) => diff.old !== diff.new);
}

/**
 * Returns the effect of a rollback on one object, if it has any. The exceptions are those of Restore in feature/projects.
 * @param {Key} key
 * @param {boolean} existed whether the object was there in the restored revision
 * @param {Revision["changes"]} later its changes since, oldest first
 * @returns {Reversal | undefined}
 */
function reversalOf(key, existed, later) {
  const exists = !later.at(-1)?.deletes;
  const holdsData = key.kind === "Secret" || key.kind === "Volume";

  if (!existed && !exists) return undefined;
  if (!existed) return { key, verb: holdsData || key.namespace === "default" ? "Keep" : "Delete", diff: [] };
  if (!exists) return { key, verb: "Restore", diff: [] };
  const hasFiles = key.kind === "Secret" && key.name.startsWith("compose-");
  if (holdsData && !hasFiles) return { key, verb: "Keep", diff: [] };
  if (later.some((change) => change.deletes)) return { key, verb: "Restore", diff: [] }; // the diffs are those of two objects

  const diff = reversedDiff(later);
  return diff.length > 0 ? { key, verb: "Change", diff } : undefined;
}

/**
 * Returns the effects of a rollback to a revision.
 * @param {Revision[]} revisions oldest first
 * @param {Revision} target one of them
 * @returns {Reversal[]}
 */
export function reversals(revisions, target) {
  const after = revisions.indexOf(target) + 1;
  /** @param {Revision[]} some */
  const byObject = (some) => {
    /** @type {Map<string, Revision["changes"]>} */
    const groups = new Map();
    for (const change of some.flatMap((r) => r.changes)) {
      const name = keyText(change.key);
      const group = groups.get(name) ?? [];
      group.push(change);
      groups.set(name, group);
    }
    return groups;
  };

  const earlier = byObject(revisions.slice(0, after));
  return [...byObject(revisions.slice(after))].flatMap(([name, later]) => {
    const last = earlier.get(name)?.at(-1);
    return reversalOf(later[0].key, last !== undefined && !last.deletes, later) ?? [];
  });
}
