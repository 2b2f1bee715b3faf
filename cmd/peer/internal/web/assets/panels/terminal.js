// A terminal in a container.
import { useEffect, useRef, useState } from "preact/hooks";
import { html } from "../core/html.js";
import { members } from "../core/keys.js";
import { base64Of, bytesOf, open } from "../core/server.js";
import { Card } from "../parts/layout.js";
import { EmptyOnceLoaded, Failed } from "../parts/notes.js";

/**
 * @import { Item, Key } from "../core/types.js"
 * @typedef {{key: Key, container: string, args: string[]}} Start
 */

/**
 * Runs a command in a terminal within an element, and returns the function that ends it.
 * @param {HTMLElement} element
 * @param {Start} start
 * @param {{mayFocus: () => boolean, onEnd: (failure?: Error) => void, onLeave: () => void}} events
 */
async function attach(element, start, { mayFocus, onEnd, onLeave }) {
  const [{ Terminal }, { FitAddon }] = await Promise.all([import("@xterm/xterm"), import("@xterm/addon-fit")]);
  const fontFamily = getComputedStyle(element).getPropertyValue("--mono");
  const terminal = new Terminal({ fontFamily, fontSize: 13, minimumContrastRatio: 4.5, theme: { background: "#101218" } });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  terminal.open(element);
  fit.fit();
  if (mayFocus()) terminal.focus();

  /** @param {{stdout: string, stderr: string, exited: boolean, exitCode: number}} out */
  const show = (out) => {
    terminal.write(bytesOf(out.stdout));
    terminal.write(bytesOf(out.stderr));
    if (out.exited) terminal.write(`\r\n[ended with exit code ${out.exitCode}]\r\n`);
  };
  const stream = open("exec", { start: { ...start, tty: true, size: { width: terminal.cols, height: terminal.rows } } }, show, onEnd);
  terminal.onData((text) => stream.send({ stdin: base64Of(new TextEncoder().encode(text)) }));
  terminal.onResize(({ cols, rows }) => stream.send({ resize: { width: cols, height: rows } }));
  terminal.attachCustomKeyEventHandler((event) => {
    const leaves = event.shiftKey && event.key === "Escape";
    if (leaves) onLeave();
    return !leaves;
  });

  const sizes = new ResizeObserver(() => fit.fit());
  sizes.observe(element);
  return () => {
    sizes.disconnect();
    stream.close();
    terminal.dispose();
  };
}

/**
 * @param {string} label
 * @param {string[]} options
 * @param {string} chosen
 */
const choice = (label, options, chosen) => html`<select name=${label} aria-label=${label} hidden=${options.length < 2}>
  ${options.map((name) => html`<option key=${name} defaultSelected=${name === chosen}>${name}</option>`)}
</select>`;

/**
 * Splits a command at the spaces outside of quotes, and removes the quotes.
 * @param {string} command
 */
const wordsOf = (command) => (command.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? []).map((word) => word.replace(/"([^"]*)"|'([^']*)'/g, "$1$2"));

/**
 * Quotes a word for a shell, if it needs that.
 * @param {string} word
 */
const quoted = (word) => /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'"'"'`)}'`;

/** A link from another site must not start a command. */
const clicked = () => navigator.userActivation?.isActive ?? false;

/** @param {{of: Item, pods: string[]}} props */
function Session({ of, pods }) {
  const containers = members(of.fields, "spec.containers");
  /** @type {(pod: string, container: string, command: string) => Start} */
  const startOf = (name, container, command) => ({
    key: { kind: "Pod", namespace: of.key.namespace, name }, container, args: wordsOf(command),
  });
  const [start, setStart] = useState(() => startOf(pods[0], containers.includes("app") ? "app" : containers[0], "sh"));
  const [wanted, setWanted] = useState(clicked);
  const [failure, setFailure] = useState(/** @type {Error | undefined} */ (undefined));
  const screen = useRef(/** @type {HTMLElement | null} */ (null));
  const button = useRef(/** @type {HTMLElement | null} */ (null));
  const askedFrom = useRef(/** @type {Element | null} */ (null));

  // While the terminal loads, a person may go on to a field. The rest of their text must not reach the shell.
  const mayFocus = () => document.activeElement === askedFrom.current || !document.activeElement?.matches("input, select");

  useEffect(() => {
    setFailure(undefined);
    if (!wanted || !screen.current) return;
    const attached = attach(screen.current, start, { mayFocus, onEnd: setFailure, onLeave: () => button.current?.focus() });
    return () => void attached.then((end) => end());
  }, [start]);

  /** @param {any} event */
  const connect = (event) => {
    event.preventDefault();
    const { Pod, Container, command } = event.target.elements;
    askedFrom.current = document.activeElement;
    setWanted(true);
    setStart(startOf(Pod.value, Container.value, command.value));
  };
  const form = html`<form class="actions" onSubmit=${connect}>
    ${choice("Pod", pods, start.key.name)}${choice("Container", containers, start.container)}
    <input name="command" aria-label="Command" required defaultValue="sh" />
    <button ref=${button}>Connect</button>
  </form>`;

  return html`<${Card} title="Terminal" aside=${form}>
    <${Failed} failure=${failure} />
    <div class="terminal-frame"><div ref=${screen} /></div>
    <footer class="muted">
      <code>peer exec -it ${start.key.namespace}/${start.key.name} -c ${start.container} -- ${start.args.map(quoted).join(" ")}</code>
      ${" "}Shift+Escape moves the focus out. The command ends when you leave this tab.
    </footer>
  <//>`;
}

/** @param {{of: Item, pods: string[]}} props */
export function Terminal({ of, pods }) {
  const hadPods = useRef(false); // a session stays on the screen when its pod is gone
  hadPods.current ||= pods.length > 0;
  if (!hadPods.current) return html`<${Card} title="Terminal"><${EmptyOnceLoaded} title="No pod runs" /><//>`;
  return html`<${Session} of=${of} pods=${pods} />`;
}
