// The merged output of an object's pods, or the requests of a site.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { html } from "../core/html.js";
import { bytesOf, open } from "../core/server.js";
import { Card } from "../parts/layout.js";
import { Failed } from "../parts/notes.js";

/**
 * @import { Key, LogLine } from "../core/types.js"
 * @typedef {{id: number, time: string, source: string, text: string, stream: string}} Line
 */

const firstLines = 300;
const keptLines = 2000;
const keptCharacters = 16e6;
const longestLine = 4000;

// Control sequences such as colours, strings such as links, and the short ones. A search on the pod's machine ignores the same.
// eslint-disable-next-line no-control-regex -- these are the escape sequences of a terminal
const escapes = /\x1b(?:\[[0-?]*[ -/]*[@-~]|[\]PX^_][^\x07\x1b]*(?:\x07|\x1b\\)|[ -/]*[0-~])/g;

// It has the date on every line, since a page may stay open past midnight.
const clock = new Intl.DateTimeFormat("en-GB", { day: "2-digit", month: "short", hour: "2-digit", minute: "2-digit", second: "2-digit" });

/**
 * @param {LogLine} line
 * @param {number} id
 * @returns {Line}
 */
function lineOf(line, id) {
  const text = new TextDecoder().decode(bytesOf(line.line)).replace(escapes, "").trimEnd();
  const time = Number(line.timeNs) ? clock.format(Number(line.timeNs) / 1e6) : "";
  const source = [line.pod || line.machine, line.container !== "app" && line.container].filter(Boolean).join("/");
  return { id, time, source, stream: line.stream, text };
}

/**
 * Shows the beginning of a long line, and the rest on request.
 * @param {{text: string}} props
 */
function Text({ text }) {
  const [whole, setWhole] = useState(false);
  if (text.length <= longestLine) return html`<span>${text}</span>`;

  const toggle = html`<button aria-expanded=${whole} onClick=${() => setWhole(!whole)}>${whole ? "Show less" : "Show all"}</button>`;
  return html`<span>${whole ? text : `${text.slice(0, longestLine)}…`} ${toggle}</span>`;
}

/**
 * Replaces the advice for a terminal with that for this panel.
 * @param {Error} failure
 */
const withButton = (failure) => new Error(failure.message.replace(/(run the command|ask) again/, "choose “Follow again”"));

/**
 * Returns the last lines that the page has room for.
 * @param {Line[]} lines
 */
function newest(lines) {
  let characters = lines.reduce((sum, line) => sum + line.text.length, 0);
  let first = 0;
  while (lines.length - first > keptLines || characters > keptCharacters) characters -= lines[first++].text.length;
  return lines.slice(first);
}

/**
 * Follows a log. Lines are shown in batches, so a flood does not freeze the page. Each machine's last notice stays until it is resolved.
 * @param {object} request
 * @param {number} attempt
 */
function useLines(request, attempt) {
  const empty = /** @type {{lines: Line[], notices: Line[], failure?: Error, ended?: boolean}} */ ({ lines: [], notices: [] });
  const [state, setState] = useState(empty);
  useEffect(() => {
    /** @type {LogLine[]} */
    const arrived = [];
    /** @type {Map<string, Line>} */
    const notices = new Map();
    let ids = 0;

    /** @param {LogLine} line */
    const take = (line) => {
      arrived.push(line);
      if (line.stream !== "notice") return;
      if (line.resolves) notices.delete(line.machine);
      else notices.set(line.machine, lineOf(line, ids++));
    };
    const flush = () => {
      const added = arrived.splice(0).slice(-keptLines).map((line) => lineOf(line, ids++));
      if (added.length > 0) setState((s) => ({ ...s, lines: newest([...s.lines, ...added]), notices: [...notices.values()] }));
    };

    setState(empty);
    const timer = setInterval(flush, 150);
    const stream = open("logs", request, take, (failure) => setState((s) => ({ ...s, failure, ended: true })));
    return () => {
      clearInterval(timer);
      stream.close();
    };
  }, [JSON.stringify(request), attempt]);
  return state;
}

/** @param {string} source */
const hueOf = (source) => [...source].reduce((sum, c) => (sum * 31 + c.charCodeAt(0)) % 997, 0) % 5;

/** @param {{target: Key}} props */
export function Logs({ target }) {
  const [grep, setGrep] = useState("");
  const [held, setHeld] = useState(/** @type {Line[] | undefined} */ (undefined));
  const [attempt, setAttempt] = useState(0);
  const request = { key: target, all: target.kind !== "Site", follow: true, tail: firstLines, grep };
  const { lines, notices, failure, ended } = useLines(request, attempt);

  const box = useRef(/** @type {HTMLElement | null} */ (null));
  useLayoutEffect(() => void (!held && box.current?.scrollTo(0, box.current.scrollHeight)), [lines, held]);
  const scrolled = () => {
    const { scrollTop = 0, clientHeight = 0, scrollHeight = 0 } = box.current ?? {};
    if (!held && scrollHeight - scrollTop - clientHeight > 40) setHeld(lines);
  };
  /** @param {any} event */
  const filter = (event) => {
    event.preventDefault();
    setHeld(undefined);
    setGrep(event.target.elements.grep.value);
  };
  const followAgain = () => {
    setHeld(undefined);
    setAttempt(attempt + 1);
  };

  const controls = html`<form onSubmit=${filter}>
      <input name="grep" type="search" aria-label="Filter" placeholder="Regular expression ⏎" />
    </form>
    ${ended && (failure || !held)
      ? html`<button class="primary" onClick=${followAgain}>Follow again</button>`
      : html`<button onClick=${() => setHeld(held ? undefined : lines)}>${held ? "Follow" : "Pause"}</button>`}`;
  return html`<${Card} title=${target.kind === "Site" ? "Requests" : "Logs"} aside=${controls}>
    <${Failed} failure=${failure && withButton(failure)} />
    ${notices.map((notice) => html`<p key=${notice.id} class="caution" role="status">${notice.time} ${notice.text}</p>`)}
    <div class="logs" role="log" aria-live="off" aria-label="Lines" tabindex="0" ref=${box} onScroll=${scrolled}>
      ${(held ?? lines).map((line) => html`<div key=${line.id} class=${line.stream}>
        <span class="muted">${line.time}</span><span class="hue${hueOf(line.source)}">${line.source}</span><${Text} text=${line.text} />
      </div>`)}
      ${lines.length === 0 && !failure && html`<p class="muted">${grep ? "No line matches" : "No lines"}${ended ? "." : " yet."}</p>`}
    </div>
    ${ended && !failure && html`<footer class="muted" role="status">The log has ended.</footer>`}
  <//>`;
}
