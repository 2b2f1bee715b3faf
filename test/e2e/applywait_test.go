//go:build system

package e2e

import (
	"fmt"
	"testing"
)

func TestApplyWaitSucceedsOnlyIfTheChangeRuns(t *testing.T) {
	c := need(t)
	apply := func(spec, timeout string) string {
		return c.ask(t, 1, spec, "apply", "-f", "-", "--wait", "--timeout", timeout).String()
	}
	web := func(args string) string {
		return fmt.Sprintf(`{kind: Deployment, name: web, spec: {replicas: 2, containers: {app: {image: %q, args: [%s],
			probes: {readiness: {http: ":8080/ready"}}}}}}`, helloImage, args)
	}

	const unused = "\n---\n{kind: Volume, name: spare}\n---\n{kind: Service, name: later, spec: {select: {app: later}}}"
	says(t, apply(web("")+unused, "2m"), "exit code 0", "rolled out")

	c.must(t, 1, "roll", "web", "pause")
	says(t, apply(web("--lines=1"), "2m"), "exit code 8", "0 of 2 pods run the new revision")
	c.must(t, 1, "roll", "web", "50%")
	says(t, apply(web("--lines=1"), "2m"), "exit code 0", "1 of 2 pods run the new revision")
	c.must(t, 1, "roll", "web", "100%")
	says(t, c.ask(t, 1, "", "exec", "web", "sh", "-c", "hostname").err, "put -- before")
	says(t, apply(web("--no-such-flag"), "3m"), "exit code 1", "the rollout failed")
	c.must(t, 1, "stop", "web")
	says(t, apply(web("--lines=2"), "2m"), "exit code 0", "is stopped, so no pod has tried the change")

	says(t, apply(`{kind: Site, name: web, spec: {to: "web:8080", pool: missing}}`, "2s"), "exit code 124", "has not ended")
}
