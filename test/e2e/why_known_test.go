//go:build system

package e2e

import (
	"strings"
	"testing"
)

func TestWhyNamesKillsAndThePodOnAPort(t *testing.T) {
	c, _ := newLab(t, built.peer, 1)
	c.boot(t)
	const image = `image: "` + helloImage + `"`
	c.apply(t, 1, "alice", strings.NewReplacer(
		"IMAGE", image, "GREEDY", image+", args: [--listen=, --allocate=200000000], resources: {memory: 32Mi}",
	).Replace(`
{kind: Job, name: run, spec: {containers: {greedy: {GREEDY}}}}
---
{kind: Job, name: init, spec: {containers: {app: {IMAGE}, greedy: {role: init, GREEDY}}}}
---
{kind: Pod, name: once, spec: {restart: never, containers: {greedy: {GREEDY}}}}
---
{kind: Pod, name: init, spec: {containers: {app: {IMAGE}, greedy: {role: init, GREEDY}}}}
---
{kind: Pod, name: sidecar, spec: {containers: {app: {IMAGE}, greedy: {role: sidecar, GREEDY}}}}
---
{kind: Pod, name: holder, spec: {host: [network], containers: {app: {IMAGE, args: ["--listen=:18082"]}}}}
`))
	for _, object := range []string{"job/run", "job/init", "pod/once", "pod/init", "pod/sidecar"} {
		c.awaitSaid(t, 1, "container greedy was killed: it used more memory than its limit", "why", object)
	}
	c.awaitSaid(t, 1, "resources.memory", "why", "pod/once")

	c.awaitSaid(t, 1, "18082", "logs", "pod/holder")
	c.apply(t, 1, "alice", hostPod("second", 18082, ""))
	c.awaitSaid(t, 1, "port 18082 is in use on the host by pod/holder", "why", "pod/second")
}
