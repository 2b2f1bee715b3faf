// Edits that were not applied yet. They outlive a look at another page, and the browser asks before it discards them.
import { useState } from "preact/hooks";

/** @type {Map<string, unknown>} */
const drafts = new Map();

addEventListener("beforeunload", (event) => drafts.size > 0 && event.preventDefault());

/**
 * Returns the draft with a name, and the function that replaces it. Undefined is no draft.
 * @param {string} name
 * @returns {[any, (draft: unknown) => void]}
 */
export function useDraft(name) {
  const [, setLast] = useState(/** @type {unknown} */ (drafts.get(name)));
  return [drafts.get(name), (draft) => {
    if (draft === undefined) drafts.delete(name);
    else drafts.set(name, draft);
    setLast(draft);
  }];
}
