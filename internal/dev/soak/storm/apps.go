package main

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
)

const (
	image   = "localhost/storm:1"
	program = "/bin/app"
)

var (
	// writers have volumes, and so no additional pods.
	writers = []string{"ledger", "notes", "orders"}
	// visited get requests all the time. The wiki gets few, so that it sleeps.
	visited     = append([]string{"web", "solo"}, writers...)
	served      = append(slices.Clone(visited), "wiki")
	deployments = append(slices.Clone(served), "agent")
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

// workload returns the spec of a deployment, or of the job tick.
func (s *storm) workload(app string, version int64, f flaw) string {
	mounts := fmt.Sprintf("witness: {machine: %q, path: /witness, readonly: true}, mood: {config: mood, path: /mood}",
		filepath.Dir(s.witness.socket))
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
	container += `, ports: {http: 8080}, probes: {readiness: {http: ":8080/"}}`
	fields := ownFields[app]
	if s.short {
		fields = cmp.Or(shortFields[app], fields)
	}
	return fmt.Sprintf("{kind: Deployment, name: %s, spec: {%s containers: {app: {%s}}}}", app, fields, container)
}

func mood(version int64) string {
	return fmt.Sprintf(`{kind: Config, name: mood, spec: {values: {mood: "%d"}, files: {readme: mounted}}}`, version)
}

// firstSpecs returns all objects of the storm.
func (s *storm) firstSpecs() []string {
	specs := []string{"{kind: Secret, name: cookies, spec: {generate: {key: 16}}}", mood(0), s.workload("tick", 0, flawless)}
	for _, app := range deployments {
		specs = append(specs, s.workload(app, 0, flawless))
	}
	for _, app := range served {
		specs = append(specs, fmt.Sprintf(`{kind: Site, name: %[1]s, spec: {hosts: [%[1]s.storm.test], to: "%[1]s:http"}}`, app))
	}
	return specs
}
