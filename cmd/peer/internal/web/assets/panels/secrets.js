// The values of secrets. This panel never gets one, and holds a new one only in the dialog of its command.
import { useState } from "preact/hooks";
import { html } from "../core/html.js";
import { keyText, members } from "../core/keys.js";
import { CommandButton, usePropose } from "../parts/command.js";
import { Field, Form, nameRule } from "../parts/form.js";
import { Card, Table } from "../parts/layout.js";

/** @import { Item, Key } from "../core/types.js" */

/** @type {(key: Key, name: string) => import("../parts/command.js").Command} */
const setting = (key, name) => ({
  title: `Set a value: ${keyText(key)}`, args: ["secret", "set", keyText(key), name], input: `Value of ${name}`,
  effect: "It replaces a value of this name, also for the apps that use it. The page never shows it again.",
});

/** @type {(secret: string, name: string) => string} */
const reference = (secret, name) => `\${secret/${secret}:${name}}`;

/** @param {{of: Item}} props */
export function Values({ of: { key, fields } }) {
  const propose = usePropose();
  const [added, setAdded] = useState("");
  /** @param {Event} event */
  const add = (event) => {
    event.preventDefault();
    propose(setting(key, added));
    setAdded("");
  };

  /** @type {import("../parts/layout.js").Column<string>[]} */
  const columns = [
    { title: "Name", cell: (name) => name },
    { title: "In a variable", style: "minor", cell: (name) => html`<code>${reference(key.name, name)}</code>` },
    { title: "Actions", style: "buttons", cell: (name) => html`<${CommandButton} command=${setting(key, name)}>Set<//>` },
  ];
  const form = html`<form class="actions" onSubmit=${add}>
    <input aria-label="Name of a new value" placeholder="Name of a new value" required value=${added}
      onInput=${(/** @type {any} */ e) => setAdded(e.target.value.trim())} />
    <button>Add</button>
  </form>`;
  return html`<${Card} title="Values" aside=${form}>
    <${Table} label="Values" columns=${columns} rows=${members(fields, "spec.values")} />
  <//>`;
}

/** @param {{project: string}} props */
export function SecretForm({ project }) {
  const propose = usePropose();
  const [secret, setSecret] = useState("");
  const [namespace, setNamespace] = useState("");
  const [name, setName] = useState("");
  const key = { kind: "Secret", namespace: namespace || project, name: secret };

  const note = html`An app of the project gets it with <code>${reference(secret || "SECRET", name || "NAME")}</code> in a variable.`;
  return html`<${Form} label="Secret" action="Enter the value" note=${note} onSubmit=${() => propose(setting(key, name))}>
    <${Field} label="Secret" required ...${nameRule} value=${secret} onValue=${setSecret} hint="Such as db. It can hold several values." />
    <${Field} label="Project" placeholder=${project} ...${nameRule} value=${namespace} onValue=${setNamespace} />
    <${Field} label="Name of the value" required value=${name} onValue=${setName} hint="Such as password." />
  <//>`;
}
