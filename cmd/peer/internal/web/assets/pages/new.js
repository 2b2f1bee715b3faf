import { html } from "../core/html.js";
import { hrefOf } from "../core/route.js";
import { TextEditor } from "../panels/editor.js";
import { Heading } from "../parts/layout.js";

const example = `kind: Deployment
name: greeter
spec:
  replicas: 2
  containers:
    app:
      image: localhost/hello:1
      ports: {http: 8080}
---
kind: Site
name: greeter
spec:
  hosts: [greeter.example.com]
  to: greeter:http
`;

export function NewObjects() {
  /** @param {import("../core/types.js").Applied} applied */
  const show = (applied) => (location.hash = hrefOf(applied.outcomes[0].key));

  return html`<${Heading} title="New objects" />
    <${TextEditor} title="Specs" current=${{ text: example }} onApplied=${show} />
    <p class="muted"><code>peer explain deployment</code> lists the fields. A Compose file needs <code>peer apply -f</code>.</p>`;
}
