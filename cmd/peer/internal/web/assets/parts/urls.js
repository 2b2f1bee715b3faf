// The addresses at which clients reach an app.
import { html } from "../core/html.js";
import { Link, None } from "./notes.js";

/** @import { Summary } from "../core/types.js" */

/**
 * Links to a URL. A wildcard host, or a port that may not speak HTTP, stays text.
 * @param {{url: string}} props
 */
function Url({ url }) {
  if (!/^https?:\/\//.test(url)) return url;
  return html`<a href=${url} target="_blank" rel="noreferrer">${url.replace(/\/$/, "")}</a>`;
}

/** @param {{of: Summary}} props */
export function FirstUrl({ of: { object, urls = [] } }) {
  if (urls.length === 0) return html`<${None} />`;
  return html`<span class="url">
    <${Url} url=${urls[0]} />${urls.length > 1 && html`<${Link} to=${object.key}><span class="muted">+${urls.length - 1} more</span><//>`}
  </span>`;
}

/** @param {{of: Summary}} props */
export const Urls = ({ of: { urls = [] } }) => urls.length > 0 && html`<section class="card urls" aria-label="URLs">
  ${urls.map((url) => html`<span><${Url} url=${url} /></span>`)}
</section>`;
