// The page that creates objects, with a tab for each way to describe them.
import { html } from "../core/html.js";
import { hrefOf } from "../core/route.js";
import { watch } from "../core/watch.js";
import { ComposeForm, ImageForm } from "../panels/deploy.js";
import { TextEditor } from "../panels/editor.js";
import { SecretForm } from "../panels/secrets.js";
import { Heading } from "../parts/layout.js";

/** @import { Applied, Children } from "../core/types.js" */

/** @param {string} namespace */
const example = (namespace) => `kind: Deployment
namespace: ${namespace}
name: greeter
spec:
  replicas: 2
  containers:
    app:
      image: localhost/hello:1
      ports: {http: 8080}
---
kind: Site
namespace: ${namespace}
name: greeter
spec:
  hosts: [greeter.example.com]
  to: greeter:http
`;

/**
 * Opens the list of apps if there are several, or else the page of the app, or of the first object.
 * @param {Applied} applied
 */
function show({ outcomes }) {
  const keys = outcomes.filter((o) => o.result !== "deleted").map((o) => o.key);
  const apps = keys.filter((key) => key.kind === "Deployment");
  location.hash = apps.length > 1 ? "#/apps" : hrefOf(apps[0] ?? keys.find((key) => key.kind === "Job") ?? keys[0]);
}

/** @param {{tab?: string}} props */
export function NewObjects({ tab }) {
  const project = watch.state.session?.namespace ?? "default";
  /** @type {[string, string, Children][]} */
  const tabs = [
    ["image", "Image", html`<${ImageForm} project=${project} onApplied=${show} />`],
    ["compose", "Compose file", html`<${ComposeForm} project=${project} onApplied=${show} />`],
    ["secret", "Secret", html`<${SecretForm} project=${project} />`],
    ["specs", "Specs", html`<${TextEditor} title="Specs" current=${{ text: example(project) }} onApplied=${show} />
      <p class="muted"><code>peer explain deployment</code> lists the fields.</p>`],
  ];
  const [chosen] = tabs.find(([name]) => name === tab) ?? tabs[0];

  // The other tabs are only hidden, so that they keep their text.
  return html`<${Heading} title="New" />
    <nav class="tabs" aria-label="Tabs">
      ${tabs.map(([name, label]) => html`<a href="#/new/${name}" aria-current=${name === chosen ? "page" : undefined}>${label}</a>`)}
    </nav>
    ${tabs.map(([name, , content]) => html`<div class="tab" hidden=${name !== chosen}>${content}</div>`)}`;
}
