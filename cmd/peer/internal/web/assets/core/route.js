// Addresses of pages: #/apps for a list, #/new/compose for a tab of a page, #/project/shop for a project,
// and #/Deployment/default/web/logs for a tab of an object.
import { useEffect, useState } from "preact/hooks";

/** @typedef {{page: string, key?: import("./types.js").Key, tab?: string}} Route */

/**
 * @param {import("./types.js").Key} key
 * @param {string} [tab]
 */
export const hrefOf = (key, tab) => ["#", key.kind, key.namespace || "-", key.name, tab].filter(Boolean).join("/");

/** @param {string} name */
export const hrefOfProject = (name) => `#/project/${name}`;

/** @returns {Route} */
function current() {
  const [, page = "", namespace, name, tab] = location.hash.split("/");
  return name ? { page, key: { kind: page, namespace: namespace === "-" ? "" : namespace, name }, tab } : { page, tab: namespace };
}

export function useRoute() {
  const [route, setRoute] = useState(current);
  useEffect(() => {
    const follow = () => setRoute(current());
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  return route;
}
