// The boxes of a page.
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { html } from "../core/html.js";
import { ForkNote, ProjectLink } from "./notes.js";

/** @import { Children } from "../core/types.js" */

/** @param {{title: string, aside?: Children, children: Children}} props */
export function Card({ title, aside, children }) {
  const id = useId();
  return html`<section class="card" aria-labelledby=${id}>
    <header><h2 id=${id}>${title}</h2>${aside && html`<div class="actions">${aside}</div>`}</header>
    ${children}
  </section>`;
}

/**
 * Heads a page, and names the browser's tab.
 * @param {{title: string, above?: Children, beside?: Children, children?: Children}} props
 */
export function Heading({ title, above, beside, children }) {
  useEffect(() => void (document.title = `${title} · Starling`), [title]);
  return html`<div class="heading">
    <div>${above && html`<p class="muted">${above}</p>`}<div class="title"><h1>${title}</h1>${beside}</div></div>
    <div class="actions">${children}</div>
  </div>`;
}

/**
 * @template T
 * @typedef {{title: string, cell: (row: T) => Children, style?: "number" | "minor" | "buttons"}} Column
 */

const pageSize = 100;

/**
 * Shows rows, a hundred at a time. A narrow window leaves out the minor columns.
 * With projectOf, it groups them by project, in the order of their first rows.
 * @template T
 * @param {{label: string, columns: Column<T>[], rows: T[], keyOf?: (row: T) => string, projectOf?: (row: T) => string}} props
 */
export function Table({ label, columns, rows, keyOf, projectOf }) {
  const [shown, setShown] = useState(pageSize);
  /** @param {Column<T>} c */
  const title = (c) => (c.style === "buttons" ? html`<span class="unseen">${c.title}</span>` : c.title);

  /** @type {Map<string | undefined, T[]>} */
  const groups = new Map();
  for (const row of rows.slice(0, shown)) {
    const project = projectOf?.(row);
    groups.set(project, [...(groups.get(project) ?? []), row]);
  }

  return html`<div class="scroll" tabindex="0" role="group" aria-label=${label}>
      <table>
        <thead><tr>${columns.map((c) => html`<th scope="col" class=${c.style}>${title(c)}</th>`)}</tr></thead>
        ${[...groups].map(([project, members]) => html`<tbody key=${project}>
          ${project && html`<tr>
            <th scope="rowgroup" colspan=${columns.length}>
              <span class="muted">Project</span> <b><${ProjectLink} name=${project} /></b><${ForkNote} project=${project} />
            </th>
          </tr>`}
          ${members.map((row) => html`<tr key=${keyOf?.(row)}>
            ${columns.map((c) => html`<td class=${c.style}>${c.cell(row)}</td>`)}
          </tr>`)}
        </tbody>`)}
      </table>
    </div>
    ${rows.length > shown && html`<footer>
      <button onClick=${() => setShown(shown + pageSize)}>Show more</button> <span class="muted">${shown} of ${rows.length}</span>
    </footer>`}`;
}

/**
 * Lists names with their values, and leaves out those without one.
 * @param {{of: [string, Children][]}} props
 */
export const Facts = ({ of }) => html`<dl class="facts">
  ${of.filter(([, value]) => value || value === 0).map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}
</dl>`;

/** @param {{used: number, of: number, children: Children}} props */
export function Meter({ used, of, children }) {
  const share = Math.min(used / (of || 1), 1);
  return html`<span class="meter"><span class="track"><span style=${{ width: `${100 * share}%` }} /></span>${children}</span>`;
}

/**
 * Opens a modal dialog. The browser keeps the focus in it, and closes it at Escape unless it is busy.
 * @param {{title: string, busy?: boolean, onClose: () => void, children: Children}} props
 */
export function Dialog({ title, busy, onClose, children }) {
  const id = useId();
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  useEffect(() => {
    const opener = /** @type {HTMLElement | null} */ (document.activeElement);
    dialog.current?.showModal();

    // This runs up to a frame after the dialog is gone. By then, another element may have the focus.
    return () => {
      if (document.activeElement === document.body) opener?.focus();
    };
  }, []);

  /** @param {Event} event */
  const cancel = (event) => busy && event.preventDefault();
  return html`<dialog ref=${dialog} aria-labelledby=${id} onCancel=${cancel} onClose=${onClose}>
    <h2 id=${id}>${title}</h2>${children}
  </dialog>`;
}
