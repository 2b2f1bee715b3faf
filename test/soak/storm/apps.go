package main

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"starling.dev/starling/api"
)

const (
	image   = "localhost/storm:1"
	program = "/bin/app"

	// project is the namespace that is deployed as a whole, and forked. Its app projectWriter has a volume and a site.
	project       = "shop"
	projectWriter = "back"
)

var (
	// writers have volumes, and so no additional pods.
	writers = []string{"ledger", "notes", "orders"}
	// visited get requests all the time. The wiki gets few, so that it sleeps.
	visited     = append([]string{"web", "solo"}, writers...)
	served      = append(slices.Clone(visited), "wiki")
	deployments = append(slices.Clone(served), "agent")

	projectApps = []string{"front", projectWriter}
	// withData lists all apps that store rows.
	withData = append(slices.Clone(writers), projectWriter)
)

var ownFields = map[string]string{
	"web":    "replicas: 3,",
	"ledger": "volumes: {data: {size: 64Mi}},",
	"notes":  "volumes: {data: {type: directory}},",
	"orders": "volumes: {data: {size: 64Mi, copies: 1, every: 10s, onLoss: failover}},",
	"wiki":   "sleep: 20s,",
	"agent":  "perMachine: true,",
}

// shortFields replace ownFields in a storm with short leases.
var shortFields = map[string]string{
	"solo":   "grace: 1s,",
	"orders": "volumes: {data: {size: 64Mi, copies: 1, every: 10s, onLoss: failover, grace: 1s}},",
}

// flaw is what makes a revision bad.
type flaw int

const (
	flawless flaw = iota
	missingImage
	neverReady
)

// serving is the part of a container's spec that all servers have.
const serving = `ports: {http: 8080}, probes: {readiness: {http: ":8080/"}}`

func (s *storm) witnessMount() string {
	return fmt.Sprintf("witness: {machine: %q, path: /witness, readonly: true}", filepath.Dir(s.witness.socket))
}

// workload returns the spec of a deployment, or of the job tick.
func (s *storm) workload(app string, version int64, f flaw) string {
	mounts := s.witnessMount() + ", mood: {config: mood, path: /mood}"
	if slices.Contains(writers, app) {
		mounts += ", data: {path: /data}"
	}

	container := fmt.Sprintf(`mounts: {%s}, env: {APP: %s, VERSION: "%d", KEY: "${secret/cookies:key}", MOOD: "${config/mood:mood}"}, `,
		mounts, app, version)
	switch f {
	case flawless:
		container += fmt.Sprintf("image: %q", image)
	case missingImage:
		container += `image: "localhost/missing:1"`
	case neverReady:
		container += fmt.Sprintf("image: %q, args: [-unready]", image)
	}

	if app == "tick" {
		return fmt.Sprintf(`{kind: Job, name: tick, spec: {schedule: "* * * * *", containers: {app: {%s}}}}`, container)
	}
	container += ", " + serving
	fields := ownFields[app]
	if s.short {
		fields = cmp.Or(shortFields[app], fields)
	}
	return fmt.Sprintf("{kind: Deployment, name: %s, spec: {%s containers: {app: {%s}}}}", app, fields, container)
}

// ownVariable returns a variable that only one version of the project has. A merge of two versions has both.
func ownVariable(version string) string { return "ONLY_" + version }

// projectSpecs returns the file of one version of the project.
func (s *storm) projectSpecs(version string) string {
	specs := []string{site(project, projectWriter)}
	for _, app := range projectApps {
		fields, mounts := "", s.witnessMount()
		if app == projectWriter {
			fields = "volumes: {data: {type: directory}},"
			mounts += ", data: {path: /data}"
		}

		env := fmt.Sprintf("APP: %s, VERSION: %q, %s: set", app, version, ownVariable(version))
		container := fmt.Sprintf("image: %q, mounts: {%s}, env: {%s}, %s", image, mounts, env, serving)
		const format = "{kind: Deployment, namespace: %s, name: %s, spec: {%s containers: {app: {%s}}}}"
		specs = append(specs, fmt.Sprintf(format, project, app, fields, container))
	}
	return strings.Join(specs, "\n---\n")
}

func site(namespace, app string) string {
	return fmt.Sprintf(`{kind: Site, namespace: %s, name: %[2]s, spec: {hosts: [%[2]s.storm.test], to: "%[2]s:http"}}`, namespace, app)
}

func mood(version int64) string {
	return fmt.Sprintf(`{kind: Config, name: mood, spec: {values: {mood: "%d"}, files: {readme: mounted}}}`, version)
}

// firstSpecs returns all objects outside the project.
func (s *storm) firstSpecs() []string {
	specs := []string{"{kind: Secret, name: cookies, spec: {generate: {key: 16}}}", mood(0), s.workload("tick", 0, flawless)}
	for _, app := range deployments {
		specs = append(specs, s.workload(app, 0, flawless))
	}
	for _, app := range served {
		specs = append(specs, site(api.DefaultNamespace, app))
	}
	return specs
}
