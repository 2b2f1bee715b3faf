//go:build system

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// kindCauses returns the causes of the kinds that people write. They need no preparation.
func kindCauses() []cause {
	return slices.Concat(workloadCauses(), startCauses(), valueCauses(), volumeCauses(), siteCauses())
}

// app returns the field containers with one container, which has further fields.
func app(fields string) string {
	return fmt.Sprintf("containers: {app: {image: %q, %s}}", helloImage, fields)
}

// exits holds the arguments of a container that fails.
const exits = "args: [--listen=, --exit-after=0s, --exit-code=7]"

// having returns a function that returns the object of a key, with these fields in its spec.
func having(fields string) func(key string) string {
	return func(key string) string {
		kind, name, _ := strings.Cut(key, "/")
		return fmt.Sprintf("{kind: %s, name: %s, spec: {%s}}\n", strings.ToUpper(kind[:1])+kind[1:], name, fields)
	}
}

// beside returns a stage that creates another object until the test ends.
func beside(key, fields string) func(*testing.T, *cluster) {
	return func(t *testing.T, c *cluster) {
		c.remove(t, key)
		c.apply(t, 1, "alice", having(fields)(key))
	}
}

func workloadCauses() []cause {
	return []cause{
		{
			name: "pod of a deployment fits nowhere", kind: "deployment", spec: having("require: {gpu: big}, " + app("")),
			says: `: .*pod/why-\S+: schedule: no machine has the label gpu=big`, todo: "Add the label",
		}, {
			name: "rollout went back", kind: "deployment", spec: having(app("")),
			after: func(t *testing.T, c *cluster, key string) {
				c.awaitReady(t, 1, key)
				c.apply(t, 1, "alice", having("rollback: 1s, "+app("probes: {readiness: {tcp: 9, period: 200ms, failures: 1}}"))(key))
			},
			says: `: pods: revision 2 failed, so the pods are back at revision 1: `, todo: "peer rollback",
		}, {
			name: "job failed", kind: "job", spec: having(app(exits)),
			says: `: runs: pod/\S+ exited with code 7; see .peer logs pod/`, todo: "peer job run",
		}, {
			name: "job past its deadline", kind: "job", spec: having("deadline: 1s, " + app("")),
			says: `: runs: it did not finish within its deadline of 1s`, todo: "raise spec.deadline",
		}, {
			name: "job still running", kind: "job", spec: having(app("")), verdict: "progressing",
			says: `: runs: 0 of 1 pods have succeeded; its run rev1 has lasted .*, and has no deadline`, todo: "peer job cancel",
		},
	}
}

// startCauses returns causes in the init containers and objects that a pod waits for.
func startCauses() []cause {
	setup := func(fields string) func(string) string {
		return having(fmt.Sprintf("containers: {app: {image: %q}, setup: {image: %[1]q, role: init, %s}}", helloImage, fields))
	}
	return []cause{
		{
			name: "init container failing", kind: "pod", spec: setup(exits),
			says: `: container on m\d: container setup exited with code 7`, todo: "peer logs",
		}, {
			name: "init container that never ends", kind: "pod", spec: setup(""), verdict: "progressing",
			says: `: ready: init container setup has not ended yet; it has waited for `,
		}, {
			name: "required job failed", pod: on("dependsOn: [job/why-migrate]"), stage: beside("job/why-migrate", app(exits)),
			says: `: it requires job/why-migrate, which is failed; job/why-migrate: runs: pod/\S+ exited with code 7`, todo: "peer job run",
		}, {
			name: "required object stopped", pod: on("dependsOn: [pod/why-off]"),
			stage: func(t *testing.T, c *cluster) {
				beside("pod/why-off", app(""))(t, c)
				c.must(t, 1, "switch", "why-off", "stopped")
				for n := 1; n <= machines; n++ {
					c.awaitText(t, n, "why-off", whyOnly("^converged: pod/why-off is stopped"))
				}
			},
			says: `: objects: it requires pod/why-off, which is stopped`, todo: "peer start pod/why-off",
		},
	}
}

func valueCauses() []cause {
	return []cause{
		{
			name: "config missing", kind: "pod", spec: having(app("mounts: {etc: {config: why-nosuch, path: /conf}}")),
			says: `: values: container app uses config/why-nosuch, which does not exist`, todo: "peer apply",
		}, {
			name: "file missing in a config", kind: "pod", spec: having(app("mounts: {etc: {config: why-files, file: b.conf, path: /b.conf}}")),
			stage: beside("config/why-files", "files: {a.conf: x}"),
			says:  `: values: container app uses config/why-files, which has no value "b.conf"`, todo: "Correct the name",
		}, {
			name: "secret of a deployment missing", kind: "deployment", spec: having(app(`env: {A: "${secret/why-nosuch:a}"}`)),
			says: `: .*container app uses secret/why-nosuch, which does not exist`, todo: "peer secret set",
		}, {
			name: "value missing in a secret", kind: "pod", spec: having(app(`env: {B: "${secret/why-values:b}"}`)),
			stage: beside("secret/why-values", "generate: {a: 8}"),
			says:  `: values: container app uses secret/why-values, which has no value "b"`, todo: "peer secret set",
		},
	}
}

func volumeCauses() []cause {
	return []cause{
		{
			name: "volume missing", kind: "pod", spec: having(app("mounts: {data: {volume: why-nosuch, path: /data}}")),
			says: `: schedule: it uses volume/why-nosuch, which does not exist`, todo: "Create it",
		}, {
			name: "directory of the machine missing", kind: "pod", spec: having(app("mounts: {data: {machine: /proc/nosuch, path: /data}}")),
			says: `: \w+ on m\d: .*/proc/nosuch`,
		}, {
			name: "volume larger than the disk", kind: "volume", spec: having("size: 1000Ti"),
			says: `: hold on m\d: it needs \d+Mi more in \S+, and the disk can spare`, todo: "lower the size",
		}, {
			name: "too few machines for the copies", kind: "volume", spec: having("type: directory, snapshot: false, copies: 3"),
			says: `: spread: it has 2 of 3 copies, and `, todo: "Add or resume a machine",
		}, {
			name: "data gone", kind: "volume", spec: having("type: directory"),
			after: func(t *testing.T, c *cluster, key string) {
				c.awaitReady(t, 1, key)
				check(t, os.Remove(c.data(t, 1, "why-data-gone", "home").GetDir()))
				c.apply(t, 1, "alice", having("type: directory, every: 1h")(key)) // otherwise it is noticed within a minute
			},
			says: ` must be restored, unless a disk of m. is not mounted; its data is missing: .*why-data-gone`, todo: "peer volume restore",
		}, {
			name: "backup without keys", kind: "volume", spec: having(`type: directory, snapshot: false, backup: {to: "s3://s3.invalid/b", secret: why-keys}`),
			stage: beside("secret/why-keys", "generate: {password: 8}"),
			says:  `: backup on m\d: secret/why-keys lacks AWS_ACCESS_KEY_ID`, todo: "peer volume backup",
		}, {
			name: "backup without its directory", kind: "volume", spec: having(`type: directory, snapshot: false, backup: {to: /proc/nosuch, secret: why-dir}`),
			stage: beside("secret/why-dir", "generate: {password: 8}"),
			says:  `: backup on m\d: .*create or mount`, todo: "check the target and the secret",
		},
	}
}

func siteCauses() []cause {
	const service, acme = "select: {app: why-none}, ports: {http: {port: 80}}", `email: a@example.com, directory: "https://127.0.0.1:1/"`
	taken := having(`hosts: [a.example], to: "why-a:80"`)
	return []cause{
		{
			name: "host taken", kind: "site", spec: taken,
			stage: func(t *testing.T, c *cluster) { // without a partition, the second apply would be refused
				c.remove(t, "site/why-first")
				c.whole(t)
				c.laboratory(t, "partition", "1/2,3")
				c.apply(t, 2, "bob", taken("site/why-first"))
			},
			after: func(t *testing.T, c *cluster, _ string) { c.laboratory(t, "heal") },
			says:  `: routes: requests for a.example go to site/why-first, which names this host, too`, todo: "Remove the host",
		}, {
			name: "certificate missing", kind: "site", spec: having(`hosts: [b.example], to: "why-b:80", tls: {secret: why-nosuch}`),
			says: `: routes: the site's certificate is the value pem of secret/why-nosuch, which does not exist`, todo: "peer secret set",
		}, {
			name: "authority down", kind: "site", spec: having(`hosts: [c.example], to: "why-c:80", tls: {acme: {` + acme + `}}`), stage: beside("service/why-c", service),
			says: `: certificate on m\d: order a certificate for c.example: .*connection refused`, todo: "reach the authority",
		}, {
			name: "root of the authority missing", kind: "site", spec: having(`hosts: [d.example], to: "why-d:80", tls: {acme: {trust: /nosuch, ` + acme + `}}`), stage: beside("service/why-d", service),
			says: `: certificate on m\d: .*every machine needs the file of spec.tls.acme.trust: open /nosuch`,
		},
	}
}
