// Edits that were not applied yet. They outlive a look at another page, and the browser asks before it discards them.
import { useLayoutEffect, useState } from "preact/hooks";

/** @type {Map<string, unknown>} */
const drafts = new Map();

addEventListener("beforeunload", (event) => drafts.size > 0 && event.preventDefault());

/**
 * Returns the draft with a name, and the function that replaces it. Undefined is no draft.
 * @param {string} name
 * @param {(draft: any) => boolean} [isSecret] whether a draft may hold the value of a secret; it then ends with its page
 * @returns {[any, (draft: unknown) => void]}
 */
export function useDraft(name, isSecret) {
  useLayoutEffect(() => () => {
    if (drafts.has(name) && isSecret?.(drafts.get(name))) drafts.delete(name);
  }, [name]);

  const [, setLast] = useState(/** @type {unknown} */ (drafts.get(name)));
  return [drafts.get(name), (draft) => {
    if (draft === undefined) drafts.delete(name);
    else drafts.set(name, draft);
    setLast(draft);
  }];
}
