//go:build system

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestJobEndsWithItsOutputAndCode(t *testing.T) {
	c := share(t)
	job := func(code int) string {
		return fmt.Sprintf(`{kind: Job, name: migrate, spec: {containers: {app: {image: %q, args: [--listen=, --lines=500, --exit-after=600ms, --exit-code=%d]}}}}`+"\n", helloImage, code)
	}
	c.remove(t, "job/migrate", "job/yearly", "migrated")
	c.apply(t, 1, "alice", strings.Replace(job(0), "migrate, spec: {", `yearly, spec: {schedule: "0 0 29 2 *", `, 1))
	refuses(t, c.ask(t, 1, "", "logs", "job/yearly"), "job/yearly has no pod at the moment")
	c.apply(t, 1, "alice", join(job(7), podSpec{name: "migrated", args: serve, more: "  dependsOn: [job/migrate]\n"}.String()))
	refuses(t, c.ask(t, 1, "", "wait", "job/migrate"), "exited with code 7")
	c.awaitText(t, 2, "migrated", regexp.MustCompile(`it requires job/migrate, which is failed; job/migrate: runs: pod/migrate-\w+-rev1-0 exited with code 7`))
	got := c.ask(t, 2, "", "job", "run", "migrate", "-f")
	if want := c.must(t, 2, "logs", "job/migrate"); got.code != 7 || got.out != want || strings.Count(want, "\n") < 500 {
		t.Errorf("exit code %d and %d bytes of output, want 7 and %d", got.code, len(got.out), len(want))
	}
	refuses(t, c.ask(t, 2, "", "job", "cancel", "migrate"), "no run in progress")
	c.apply(t, 2, "alice", strings.Replace(job(0), "600ms", "1h", 1))
	until(t, "a run can be canceled", func() bool { return c.ask(t, 2, "", "job", "cancel", "migrate").code == 0 })
	refuses(t, c.ask(t, 2, "", "wait", "job/migrate"), "the run was canceled")
	c.apply(t, 2, "alice", job(0))
	c.must(t, 2, "wait", "job/migrate", "--for=completed")
	c.awaitReady(t, 1, "migrated")
}

func TestBalanceAndCrashingRollout(t *testing.T) {
	c := need(t)
	spec := func(args string) string {
		return fmt.Sprintf(`{kind: Deployment, name: even, spec: {replicas: 3, containers: {app: {image: %q, args: [%s], probes: {readiness: {tcp: 8080}}}}}}`, helloImage, args)
	}
	c.remove(t, "deployment/even")
	c.must(t, 1, "machine", "drain", "m3")
	c.apply(t, 1, "alice", spec("--lines=1"))
	c.awaitReady(t, 1, "deployment/even")
	c.must(t, 1, "machine", "resume", "m3")
	c.must(t, 1, "wait", "machine/m3")
	says(t, c.must(t, 1, "machine", "balance", "--plan"), "pod/even-", "to m3")
	says(t, c.must(t, 1, "machine", "balance"), "pod/even-", "to m3")
	says(t, c.ask(t, 1, "", "machine", "balance").String(), "No pod needs to move")

	c.apply(t, 1, "alice", spec("--listen=, --exit-after=100ms, --exit-code=3"))
	refuses(t, c.ask(t, 1, "", "wait", "deployment/even"), "revision 2 failed, so the pods are back at revision 1", "exited with code 3", "hello: ")
}
