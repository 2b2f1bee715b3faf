// Keys of objects, and their fields.
/** @import { Fields, Key } from "./types.js" */

/**
 * Returns a key as commands take it.
 * @param {Key} key
 */
export const keyText = (key) => `${key.kind.toLowerCase()}/${shortName(key)}`;

/**
 * Returns the name, with the namespace unless that is the default one.
 * @param {Key} key
 */
export const shortName = (key) => (key.namespace && key.namespace !== "default" ? `${key.namespace}/${key.name}` : key.name);

/** @param {string} name */
export const machineKey = (name) => ({ kind: "Machine", namespace: "", name });

/**
 * Returns the value of a field, or undefined.
 * @param {Fields} fields
 * @param {string} path
 * @returns {any}
 */
export const field = (fields, path) => (path in fields ? JSON.parse(fields[path]) : undefined);

/**
 * Returns the path of a member, with quotes where a path needs them.
 * @param {string} path
 * @param {string} name
 */
export const child = (path, name) => `${path}.${/^$|^\*$|[."]/.test(name) ? JSON.stringify(name) : name}`;

/**
 * Returns the names of the members directly below a path.
 * @param {Fields} fields
 * @param {string} path
 * @returns {string[]}
 */
export function members(fields, path) {
  const names = Object.keys(fields)
    .filter((p) => p.startsWith(`${path}.`))
    .map((p) => /^"(?:[^"\\]|\\.)*"|^[^.]*/.exec(p.slice(path.length + 1))?.[0] ?? "")
    .map((name) => (name.startsWith('"') ? JSON.parse(name) : name));
  return [...new Set(names)].sort();
}

/**
 * Returns the images of a workload's containers.
 * @param {Fields} fields
 */
export const images = (fields) => members(fields, "spec.containers").map((c) => field(fields, `${child("spec.containers", c)}.image`));
