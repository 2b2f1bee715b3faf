// The page: one watch of the cluster, a frame, and the page that the address names.
import { render } from "preact";
import { useEffect, useErrorBoundary, useState } from "preact/hooks";
import { Cluster, clusterOf, useCluster } from "./core/cluster.js";
import { html } from "./core/html.js";
import { useRoute } from "./core/route.js";
import { watch } from "./core/watch.js";
import { Frame } from "./pages/frame.js";
import { Home } from "./pages/home.js";
import { lists, List } from "./pages/lists.js";
import { NewObjects } from "./pages/new.js";
import { ObjectPage } from "./pages/object.js";
import { ProjectPage } from "./pages/project.js";
import { Commands } from "./parts/command.js";
import { Empty, Failed, Waiting } from "./parts/notes.js";

/** @param {{route: import("./core/route.js").Route}} props */
function Page({ route }) {
  const [fault, retry] = useErrorBoundary(reportError);
  useEffect(() => void (fault && retry()), [route, useCluster()]);
  if (fault) return html`<h1>This page has failed</h1><${Failed} failure=${fault} />`;

  if (route.key) return html`<${ObjectPage} key=${JSON.stringify(route.key)} target=${route.key} tab=${route.tab} />`;
  if (route.page === "") return html`<${Home} />`;
  if (route.page === "new") return html`<${NewObjects} tab=${route.tab} />`;
  if (route.page === "project" && route.tab) return html`<${ProjectPage} key=${route.tab} name=${route.tab} />`;

  const list = lists.find((l) => l.page === route.page);
  return list ? html`<${List} key=${list.page} list=${list} />` : html`<h1>There is no such page</h1>`;
}

function Dashboard() {
  const [state, setState] = useState(watch.state);
  useEffect(() => watch.subscribe(setState), []);
  const route = useRoute();

  if (state.locked) {
    return html`<main class="locked">
      <h1>Starling</h1>
      <${Empty} title="This page needs its link">Run <code>peer dashboard</code>, and open the link that it prints.<//>
    </main>`;
  }

  const cluster = state.overview && clusterOf(state.overview);
  return html`<${Cluster.Provider} value=${cluster}>
    <${Commands}>
      <${Frame} route=${route} state=${state}>
        ${cluster ? html`<${Page} route=${route} />` : html`<h1>Overview</h1>${!state.lost && html`<${Waiting} />`}`}
      <//>
    <//>
  <//>`;
}

render(html`<${Dashboard} />`, document.body);
