// The frame around each page: navigation, search, theme, and the state of the connection.
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import { Cluster, worstTone } from "../core/cluster.js";
import { capital } from "../core/format.js";
import { html } from "../core/html.js";
import { keyText } from "../core/keys.js";
import { hrefOf, hrefOfProject } from "../core/route.js";
import { Sentence } from "../parts/notes.js";
import { listOf, lists, rowsOf } from "./lists.js";

/** @import { Children, View } from "../core/types.js" */

const themes = ["auto", "light", "dark"];

function ThemeButton() {
  const [theme, setTheme] = useState(localStorage.getItem("theme") ?? themes[0]);
  useEffect(() => {
    localStorage.setItem("theme", theme);
    document.documentElement.dataset.theme = theme;
  }, [theme]);

  const next = themes[(themes.indexOf(theme) + 1) % themes.length];
  return html`<button class="quiet" onClick=${() => setTheme(next)}>Theme: ${theme}</button>`;
}

/** Finds an object or a project by a part of its name. The key / leads here. */
function Search() {
  const cluster = useContext(Cluster);
  const [text, setText] = useState("");
  const input = useRef(/** @type {HTMLInputElement | null} */ (null));
  useEffect(() => {
    /** @param {KeyboardEvent} event */
    const jump = (event) => {
      if (event.key !== "/" || /** @type {HTMLElement} */ (event.target).closest("input, textarea, select, dialog")) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener("keydown", jump);
    return () => removeEventListener("keydown", jump);
  }, []);

  const keys = text && cluster ? cluster.objects.map((s) => s.object.key) : [];
  const projects = [...new Set(keys.map((key) => key.namespace))].filter(Boolean);
  const places = [
    ...keys.filter((key) => key.name).map((key) => ({ label: keyText(key), href: hrefOf(key) })),
    ...projects.map((name) => ({ label: `project/${name}`, href: hrefOfProject(name) })),
  ];
  const found = places.filter(({ label }) => label.includes(text.toLowerCase())).slice(0, 8);
  /** @param {Event} event */
  const go = (event) => {
    event.preventDefault();
    if (found.length > 0) location.hash = found[0].href;
    setText("");
  };

  return html`<form role="search" class="search" onSubmit=${go}>
    <input ref=${input} type="search" aria-label="Go to an object" placeholder="Go to…  /" value=${text}
      onInput=${(/** @type {any} */ e) => setText(e.target.value)} />
    ${text && html`<ul>
      ${found.map(({ label, href }) => html`<li><a href=${href} onClick=${() => setText("")}>${label}</a></li>`)}
      ${found.length === 0 && html`<li class="muted">${cluster && !cluster.partial ? "Nothing matches" : "Loading…"}</li>`}
    </ul>`}
  </form>`;
}

/**
 * Describes the limits of the answering machine's view, or "".
 * @param {View} view
 */
function limitsOf({ machine, unreachable, voters, majority, askManager }) {
  const limits = [
    askManager && `is a member, so it can't change the cluster or ask the other machines; connect to ${askManager}`,
    unreachable.length > 0 && `can't reach ${unreachable.join(", ")}`,
    voters < majority && `reaches only ${voters} of the required ${majority} voters`,
  ].filter(Boolean);
  return limits.length > 0 ? `This is the view of ${machine}, which ${limits.join(", and ")}.` : "";
}

/** @param {{route: import("../core/route.js").Route, state: import("../core/watch.js").WatchState, children: Children}} props */
export function Frame({ route, state: { session, lost, paused }, children }) {
  const cluster = useContext(Cluster);
  const main = useRef(/** @type {HTMLElement | null} */ (null));
  const place = route.key ? keyText(route.key) : route.page;
  const first = useRef(place);
  useEffect(() => {
    if (place === first.current) return;
    first.current = place;
    main.current?.focus({ preventScroll: true }); // the keyboard continues on the new page
    scrollTo(0, 0);
  }, [place]);

  const page = route.key ? listOf(route.key.kind)?.page : route.page;
  const limits = cluster && limitsOf(cluster.view);
  return html`<div class="frame">
    <header class="side">
      <button class="skip" onClick=${() => main.current?.focus()}>Skip to the content</button>
      <p class="brand"><img src="/icon.svg" alt="" width="24" height="24" /> Starling</p>
      <${Search} />
      <nav aria-label="Pages">
        <a href="#/" aria-current=${page === "" ? "page" : undefined}>Overview</a>
        ${lists.map((list) => {
          const tone = cluster ? worstTone(rowsOf(cluster, list).map(cluster.tone)) : "idle";
          return html`<a href="#/${list.page}" aria-current=${page === list.page ? "page" : undefined}>
            ${list.title}${["critical", "warning"].includes(tone) && html`<i class="dot ${tone}" role="img" aria-label="(${tone})" />`}
          </a>`;
        })}
      </nav>
      <div class="who muted">
        <span><b>${session?.user}</b>${cluster && ` at ${[session?.context, cluster.view.machine].filter(Boolean).join(", ")}`}</span>
        <${ThemeButton} />
      </div>
    </header>
    <main ref=${main} tabindex="-1" class=${lost || paused ? "outdated" : undefined}>
      ${lost && html`<p class="failure" role="alert">
        <${Sentence} text=${capital(lost)} />. ${cluster && "This page is outdated. "}Retrying…
      </p>`}
      ${paused && !lost && html`<p class="updating badge busy" role="status">Updating…</p>`}
      ${cluster?.partial && route.page && html`<p class="caution" role="status">The peer has not yet sent all objects.</p>`}
      ${limits && !lost && html`<p class="caution">${limits}</p>`}
      ${children}
    </main>
  </div>`;
}
