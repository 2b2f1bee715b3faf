// The forms that deploy an image, or a Compose file.
import { useState } from "preact/hooks";
import { html } from "../core/html.js";
import { Field, nameRule, PlanForm, useForm } from "../parts/form.js";

/** @typedef {{project: string, onApplied: (applied: import("../core/types.js").Applied) => void}} Props project is the user's default */

/**
 * Returns a name for the app of an image: grafana for grafana/grafana:11.
 * @param {string} image
 */
const nameOf = (image) => image.replace(/^.*\//, "").replace(/[:@].*/, "").toLowerCase().replace(/[^a-z0-9]+/g, "-");

/** @param {Props} props */
export function ImageForm({ project, onApplied }) {
  const [values, bind] = useForm("image", { image: "", name: "", project: "", port: "", host: "", email: "", variables: "", volume: "" });
  const certifiable = values.host !== "" && !values.host.includes("*");
  const app = {
    ...values, name: values.name || nameOf(values.image), project: values.project || project, port: Number(values.port),
    email: certifiable ? values.email : "",
  };

  return html`<${PlanForm} label="Image" change=${{ app }} onApplied=${onApplied} note="Only the image is required.">
    <${Field} label="Image" wide required ...${bind("image")} hint="As for docker run, such as nginx:1.27." />
    <${Field} label="Name" placeholder=${app.name} ...${nameRule} ...${bind("name")} />
    <${Field} label="Project" placeholder=${project} ...${nameRule} ...${bind("project")} />
    <${Field} label="Port" type="number" min="1" max="65535" required=${values.host !== ""} ...${bind("port")}
      hint="The one that the app listens on. Without a host name, it is not published." />
    <${Field} label="Host name" ...${bind("host")}
      hint="Such as app.example.com; point it to any machine. Without a domain, enter * to use their addresses." />
    ${certifiable && html`<${Field} label="Email for HTTPS" type="email" wide ...${bind("email")}
      hint="Gets a certificate from Let's Encrypt, and accepts its terms. Without it, the app has HTTP only." />`}
    <${Field} label="Variables" rows=${3} wrap="off" ...${bind("variables")}
      hint="NAME=value on each line. Those that look like passwords go into a secret." />
    <${Field} label="Volume" wide ...${bind("volume")}
      hint="A directory of the container whose data is kept, such as /data. Each replica has its own." />
  <//>`;
}

/** @param {string} text */
const listOf = (text) => text.split(/[\s,]+/).filter(Boolean);

/** @type {(text: string, env: string) => boolean} */
const namesProject = (text, env) => /^["']?name["']?\s*:/m.test(text) || /^[^#\n]*COMPOSE_PROJECT_NAME\s*=/m.test(env);

/** @param {Props} props */
export function ComposeForm({ project, onApplied }) {
  const [values, bind] = useForm("compose", { text: "", env: "", project: "", without: "", profiles: "" });
  const [prune, setPrune] = useState(false);
  // Without a default of the user's, each file needs a name, or one project would replace the other.
  const suggested = project === "default" || namesProject(values.text, values.env) ? "" : project;
  const compose = {
    ...values, project: values.project || suggested, without: listOf(values.without), profiles: listOf(values.profiles), prune,
  };

  const note = html`No file or variable of this computer is read. To build images or mount files, run <code>peer deploy</code>.`;
  return html`<${PlanForm} label="Compose file" change=${{ compose }} onApplied=${onApplied} note=${note}>
    <${Field} label="Project" wide placeholder=${suggested} ...${bind("project")}
      hint="Such as shop, unless the file has a name. A project that exists is updated, so give each file its own." />
    <${Field} label="compose.yaml" rows=${13} wrap="off" required ...${bind("text")} />
    <${Field} label=".env" rows=${4} wrap="off" ...${bind("env")} hint="Its values go into a secret. Missing passwords are generated." />
    <details class="wide">
      <summary>Options: --without, --profile, --prune</summary>
      <div class="fields">
        <${Field} label="Without the services" ...${bind("without")} hint="With commas, such as traefik,watchtower." />
        <${Field} label="Profiles" ...${bind("profiles")} hint="Their services are included." />
        <label class="wide">
          <input type="checkbox" checked=${prune} onChange=${() => setPrune(!prune)} />
          Prune: delete what has left the file, except volumes and secrets
        </label>
      </div>
    </details>
  <//>`;
}
