//go:build system

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

func TestWhyQuotesTheErrorThatAProgramRepeats(t *testing.T) {
	const token = "k7Qz91xWp3Lm"
	c := need(t)
	c.remove(t, "pod/grumbler", "secret/grumbler")
	specs := `{kind: Secret, name: grumbler, spec: {values: {token: "` + token + `\n"}}}
---
{kind: Pod, name: grumbler, spec: {containers: {app: {image: "` + helloImage + `", security: {readonly: true},
  env: {TOKEN: "${secret/grumbler:token}"}, mounts: {up: {path: /up, tmpfs: 1Mi}}}}}}`
	says(t, c.ask(t, 1, specs, "apply", "-f", "-").String(), "created")
	pid := c.awaitReady(t, 1, "grumbler").number("containers.app.pid")

	var why string
	until(t, "why quotes the line", func() bool {
		writeFile(t, fmt.Sprintf("/proc/%d/fd/2", pid), []byte("open /srv/"+token+": read-only file system\n"))
		why = c.ask(t, 2, "", "why", "grumbler").out
		return strings.Contains(why, `times: "open /srv/***: read-only file system"`)
	})
	if strings.Contains(why, token) {
		t.Errorf("why shows the secret: %s", why)
	}
	c.awaitSaid(t, 2, "remove spec.containers.app.security.readonly", "why", "grumbler")
	c.awaitSaid(t, 2, "TOKEN from the value token of secret/grumbler, and it ends in a newline", "why", "grumbler")

	writeFile(t, fmt.Sprintf("/proc/%d/root/up/full", pid), make([]byte, 1<<20))
	c.awaitSaid(t, 2, `has filled its tmpfs of 1Mi at "/up"`, "why", "grumbler")
}

func TestWhyExplainsAScriptWithWindowsLineEnds(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/crlf", "config/crlf")
	specs := `{kind: Config, name: crlf, spec: {files: {run: "#!/bin/sh\r\ntrue\r\n"}}}
---
{kind: Pod, name: crlf, spec: {containers: {app: {image: "` + helloImage + `", command: [/scripts/run],
  mounts: {c: {config: crlf, path: /scripts, executable: [run]}}}}}}`
	says(t, c.ask(t, 1, specs, "apply", "-f", "-").String(), "created")
	c.awaitSaid(t, 2, "its #! line ends in a carriage return", "why", "crlf")
}

func TestWhyNamesAMountedFileThatWasNeverOpened(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/careless", "config/ignored")
	const specs = `{kind: Config, name: ignored, spec: {files: {app.conf: text}}}
---
{kind: Pod, name: careless, spec: {containers: {app: {image: "` + helloImage + `", mounts: {c: {config: ignored, path: /conf}}}}}}`
	c.apply(t, 1, "alice", specs)

	why := c.awaitSaid(t, 2, "has not opened /conf/app.conf", "why", "careless")
	says(t, why.out, "converged: ", "its last output")
	if status := c.must(t, 2, "status", "pod/careless"); strings.Contains(status, "has not opened") {
		t.Errorf("status has the hint:\n%s", status)
	}
}

func TestWhyReadsLogFilesAndMeasuresVolumes(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/hoarder", "volume/hoard")
	c.apply(t, 1, "alice", "{kind: Volume, name: hoard}\n---\n"+having(app("mounts: {d: {volume: hoard, path: /d}}"))("pod/hoarder"))
	root := fmt.Sprintf("/proc/%d/root", c.awaitReady(t, 1, "hoarder").number("containers.app.pid"))

	writeFile(t, root+"/d/dump", make([]byte, 12<<20))
	until(t, "why quotes the log file", func() bool {
		writeFile(t, root+"/app.log", []byte("ERROR no table orders\n"))
		return strings.Contains(c.ask(t, 2, "", "why", "hoarder").out, `its log file "/app.log": "ERROR no table orders"`)
	})
	c.awaitSaid(t, 2, `its files take 12Mi, and "dump" has 12Mi of that`, "why", "volume/hoard")
	if why := c.must(t, 2, "why", "hoarder"); strings.Contains(why, "its files take") {
		t.Errorf("the pod has a finding about a volume with room:\n%s", why)
	}
}
