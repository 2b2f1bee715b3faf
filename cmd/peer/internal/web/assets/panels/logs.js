// The merged output of an object's pods, or the requests of a site.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { count } from "../core/format.js";
import { html } from "../core/html.js";
import { bytesOf, open } from "../core/server.js";
import { Card } from "../parts/layout.js";
import { Failed } from "../parts/notes.js";

/**
 * @import { Key, LogBatch, LogLine } from "../core/types.js"
 * @typedef {{grep: string, sinceMs: number, untilMs: number}} Filter a time of 0 leaves that end of the range open
 * @typedef {{id: number, time: string, source: string, text: string, stream: string}} Line
 * @typedef {{lines: Line[], notices: Line[], full?: boolean, failure?: Error, ended?: boolean}} Log if full, earlier lines may be missing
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
 * Returns the lines of a message.
 * @param {LogLine & {batch?: LogBatch}} message
 * @returns {LogLine[]}
 */
function unpack(message) {
  const { batch } = message;
  if (!batch) return [message];

  const text = atob(batch.text);
  let end = 0;
  return batch.lengths.map((length, i) => {
    end += length;
    return { ...batch.sources[batch.sourceOf[i]], timeNs: batch.timesNs[i], line: btoa(text.slice(end - length, end)) };
  });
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
 * @param {string} label
 */
const withButton = (failure, label) => new Error(failure.message.replace(/(run the command|ask) again/, `choose “${label}”`));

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
  const empty = /** @type {Log} */ ({ lines: [], notices: [] });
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
      if (added.length === 0) return;

      setState((s) => {
        const all = [...s.lines, ...added];
        const lines = newest(all);
        const full = s.full || lines.length < all.length || lines.length === keptLines;
        return { ...s, lines, full, notices: [...notices.values()] };
      });
    };

    setState(empty);
    const timer = setInterval(flush, 150);
    const stream = open("logs", request, (message) => unpack(message).forEach(take), (failure) => {
      flush();
      setState((s) => ({ ...s, failure, ended: true }));
    });
    return () => {
      clearInterval(timer);
      stream.close();
    };
  }, [JSON.stringify(request), attempt]);
  return state;
}

/** @param {string} source */
const hueOf = (source) => [...source].reduce((sum, c) => (sum * 31 + c.charCodeAt(0)) % 997, 0) % 5;

/**
 * Asks for a pattern and a time range, in the browser's time zone. The range includes its last minute.
 * @param {{onFilter: (filter: Filter) => void}} props
 */
function FilterForm({ onFilter }) {
  /** @param {any} event */
  const submit = (event) => {
    event.preventDefault();
    const { grep, since, until } = event.target.elements;
    onFilter({ grep: grep.value, sinceMs: Date.parse(since.value) || 0, untilMs: Date.parse(until.value) + 60e3 || 0 });
  };

  return html`<form class="range" onSubmit=${submit}>
    <label>From <input name="since" type="datetime-local" /></label>
    <label>To <input name="until" type="datetime-local" /></label>
    <input name="grep" type="search" aria-label="Filter" placeholder="Regular expression" />
    <button>Search</button>
  </form>`;
}

/** @param {{target: Key}} props */
export function Logs({ target }) {
  const [filter, setFilter] = useState({ grep: "", sinceMs: 0, untilMs: 0 });
  const [held, setHeld] = useState(/** @type {Line[] | undefined} */ (undefined));
  const [attempt, setAttempt] = useState(0);
  const follow = !filter.untilMs;
  const hasRange = Boolean(filter.sinceMs || filter.untilMs);
  const request = { key: target, all: target.kind !== "Site", follow, tail: hasRange ? keptLines : firstLines, ...filter };
  const { lines, notices, full, failure, ended } = useLines(request, attempt);

  const box = useRef(/** @type {HTMLElement | null} */ (null));
  useLayoutEffect(() => void (!held && box.current?.scrollTo(0, box.current.scrollHeight)), [lines, held]);
  const scrolled = () => {
    const { scrollTop = 0, clientHeight = 0, scrollHeight = 0 } = box.current ?? {};
    if (follow && !held && scrollHeight - scrollTop - clientHeight > 40) setHeld(lines);
  };
  const followAgain = () => {
    setHeld(undefined);
    setAttempt(attempt + 1);
  };
  /** @param {Filter} chosen */
  const search = (chosen) => {
    setFilter(chosen);
    followAgain();
  };

  const toggle = ended && (failure || !held)
    ? html`<button class="primary" onClick=${followAgain}>Follow again</button>`
    : html`<button onClick=${() => setHeld(held ? undefined : lines)}>${held ? "Follow" : "Pause"}</button>`;
  const controls = html`<${FilterForm} onFilter=${search} />${follow && toggle}`;
  const none = filter.grep || hasRange ? "No line matches" : "No lines";
  return html`<${Card} title=${target.kind === "Site" ? "Requests" : "Logs"} aside=${controls}>
    <${Failed} failure=${failure && withButton(failure, follow ? "Follow again" : "Search")} />
    ${hasRange && full && html`<p class="caution" role="status">
      Only the last ${count(lines.length, "line")} of this range are shown. Choose an earlier end to see those before.
    </p>`}
    ${notices.map((notice) => html`<p key=${notice.id} class="caution" role="status">${notice.time} ${notice.text}</p>`)}
    <div class="logs" role="log" aria-live="off" aria-label="Lines" tabindex="0" ref=${box} onScroll=${scrolled}>
      ${(held ?? lines).map((line) => html`<div key=${line.id} class=${line.stream}>
        <span class="muted">${line.time}</span><span class="hue${hueOf(line.source)}">${line.source}</span><${Text} text=${line.text} />
      </div>`)}
      ${lines.length === 0 && !failure && html`<p class="muted">${none}${ended ? "." : " yet."}</p>`}
    </div>
    ${ended && !failure && html`<footer class="muted"><p role="status">${follow ? "The log has ended." : "End of the range."}</p></footer>`}
  <//>`;
}
