// Buttons that stand for commands. Each shows its command, and runs it only after the person has agreed.
import { createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import { html } from "../core/html.js";
import { open } from "../core/server.js";
import { Dialog } from "./layout.js";

/**
 * @typedef {object} Command
 * @property {string} title
 * @property {string[]} args
 * @property {string} [effect] a sentence about its consequences
 * @property {import("../core/types.js").Children} [preview] its changes in detail
 * @property {boolean} [danger]
 * @property {boolean} [plans] whether the flag --plan shows its effects
 * @property {string} [input] the label of a value for its standard input
 *
 * @typedef {{text: string, exit?: number}} Output
 */

const Propose = createContext(/** @type {(command: Command) => void} */ (() => {}));

/** Returns the function that opens the dialog of a command. */
export const usePropose = () => useContext(Propose);

/**
 * Runs a command, and reports all its output so far after each part.
 * @param {string[]} args
 * @param {string} input
 * @param {(output: Output) => void} report
 */
function run(args, input, report) {
  /** @type {Output} */
  let output = { text: "" };
  /** @param {Output} part */
  const add = (part) => report((output = { text: output.text + part.text, exit: output.exit ?? part.exit }));

  report(output);
  return open("run", { args, input }, add, (failure) => failure && add({ text: failure.message, exit: 1 })).close;
}

/** @param {{command: Command, onClose: () => void}} props */
function CommandDialog({ command, onClose }) {
  const [plan, setPlan] = useState(/** @type {Output | undefined} */ (undefined));
  const [output, setOutput] = useState(/** @type {Output | undefined} */ (undefined));
  const [input, setInput] = useState("");
  useEffect(() => (command.plans ? run([...command.args, "--plan"], "", setPlan) : undefined), [command]);

  const result = output?.exit === 0 ? "Done" : "It failed";
  return html`<${Dialog} title=${command.title} onClose=${onClose}>
    ${command.effect && html`<p>${command.effect}</p>`}
    ${!output && command.preview}
    <pre class="command">peer ${command.args.join(" ")}</pre>
    ${!output && plan?.text && html`<pre class="output" tabindex="0">${plan.text}</pre>`}
    ${!output && command.input && html`<label class="stacked">${command.input}
      <textarea rows="4" spellcheck=${false} autocomplete="off" value=${input}
        onInput=${(/** @type {any} */ e) => setInput(e.target.value)} />
    </label>`}
    ${output?.text && html`<pre class="output" tabindex="0">${output.text}</pre>`}
    <footer>
      <span role="status" class=${output?.exit ? "critical ink" : "muted"}>
        ${output && (output.exit === undefined ? "Running… It goes on if you close this." : result)}
      </span>
      <button onClick=${onClose}>${output ? "Close" : "Cancel"}</button>
      ${!output && html`<button class=${command.danger ? "danger" : "primary"} disabled=${Boolean(command.input) && !input}
        onClick=${() => run(command.args, input, setOutput)}>Run</button>`}
    </footer>
  <//>`;
}

/**
 * Holds the dialog for the buttons below it, so that it outlives a button whose problem it has solved.
 * @param {{children: import("../core/types.js").Children}} props
 */
export function Commands({ children }) {
  const [command, setCommand] = useState(/** @type {Command | undefined} */ (undefined));
  useEffect(() => {
    const close = () => setCommand(undefined);
    addEventListener("hashchange", close);
    return () => removeEventListener("hashchange", close);
  }, []);

  return html`<${Propose.Provider} value=${setCommand}>
    ${children}${command && html`<${CommandDialog} command=${command} onClose=${() => setCommand(undefined)} />`}
  <//>`;
}

/** @param {{command: Command, primary?: boolean, children: import("../core/types.js").Children}} props */
export function CommandButton({ command, primary, children }) {
  const propose = usePropose();
  return html`<button class=${primary ? "primary" : undefined} title="peer ${command.args.join(" ")}"
    onClick=${() => propose(command)}>${children}</button>`;
}
