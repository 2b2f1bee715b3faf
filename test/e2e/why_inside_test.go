//go:build system

package e2e

import (
	"fmt"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// remark returns the finding of `why` at m2 whose sentence has a text, or nil.
func (c *cluster) remark(t *testing.T, object, text string) *apiv1.Finding {
	t.Helper()
	why, _ := c.lab.Client(2).Why(t.Context(), &apiv1.WhyRequest{Key: client.KeyTo(c.key(t, object))}) // m2 may not have it yet
	for _, f := range why.GetFindings() {
		if strings.Contains(c.withoutProject(f.GetRule()), text) {
			return f
		}
	}
	return nil
}

// awaitRemark waits for such a finding, which must be only a notice.
func (c *cluster) awaitRemark(t *testing.T, object, text string) (f *apiv1.Finding) {
	t.Helper()
	until(t, "why "+object+" says "+text, func() bool {
		f = c.remark(t, object, text)
		return f != nil
	})
	if f.GetSeverity() != "notice" {
		t.Errorf("it is more than a notice: %v", f)
	}
	return f
}

func TestWhyQuotesAnErrorWithoutAdvice(t *testing.T) {
	const token = "k7Qz91xWp3Lm"
	c := need(t)
	c.remove(t, "pod/grumbler", "secret/grumbler")
	specs := `{kind: Secret, name: grumbler, spec: {values: {token: "` + token + `\n"}}}
---
{kind: Pod, name: grumbler, spec: {containers: {app: {image: "` + helloImage + `", security: {readonly: true},
  env: {TOKEN: "${secret/grumbler:token}"}, mounts: {up: {path: /up, tmpfs: 1Mi}}}}}}`
	says(t, c.ask(t, 1, specs, "apply", "-f", "-").String(), "created")
	pid := c.awaitReady(t, 1, "grumbler").number("containers.app.pid")

	writeFile(t, fmt.Sprintf("/proc/%d/fd/2", pid), []byte("open /srv/"+token+": read-only file system\n"))
	if f := c.awaitRemark(t, "pod/grumbler", `wrote "open /srv/***: read-only file system"`); f.GetRemedy() != "" {
		t.Errorf("the quote has advice: %v", f)
	}
	if why := c.must(t, 2, "why", "grumbler", "-o", "json"); strings.Contains(why, token) {
		t.Errorf("why shows the secret: %s", why)
	}
	c.awaitRemark(t, "pod/grumbler", "TOKEN from the value token of secret/grumbler, and it ends in a newline")

	writeFile(t, fmt.Sprintf("/proc/%d/root/up/full", pid), make([]byte, 1<<20))
	c.awaitRemark(t, "pod/grumbler", `has filled its tmpfs of 1Mi at "/up"`)
}

func TestWhyExplainsAScriptWithWindowsLineEnds(t *testing.T) {
	c := share(t)
	c.remove(t, "pod/crlf", "config/crlf")
	specs := `{kind: Config, name: crlf, spec: {files: {run: "#!/bin/sh\r\ntrue\r\n"}}}
---
{kind: Pod, name: crlf, spec: {containers: {app: {image: "` + helloImage + `", command: [/scripts/run],
  mounts: {c: {config: crlf, path: /scripts, executable: [run]}}}}}}`
	says(t, c.ask(t, 1, specs, "apply", "-f", "-").String(), "created")
	c.awaitSaid(t, 2, "its #! line ends in a carriage return", "why", "crlf")
}

func TestWhyNamesAMountedFileThatWasNeverOpened(t *testing.T) {
	c := share(t)
	c.remove(t, "pod/careless", "config/ignored")
	const specs = `{kind: Config, name: ignored, spec: {files: {app.conf: text}}}
---
{kind: Pod, name: careless, spec: {containers: {app: {image: "` + helloImage + `", mounts: {c: {config: ignored, path: /conf}}}}}}`
	c.apply(t, 1, "alice", specs)

	c.awaitRemark(t, "pod/careless", "has not opened /conf/app.conf")
	says(t, c.must(t, 2, "why", "careless", "-o", "json"), "its last output")
	if status := c.must(t, 2, "status", "pod/careless"); strings.Contains(status, "has not opened") {
		t.Errorf("status has the hint:\n%s", status)
	}
}

func TestWhyReadsLogFilesAndMeasuresVolumes(t *testing.T) {
	c := share(t)
	c.remove(t, "pod/hoarder", "volume/hoard")
	c.apply(t, 1, "alice", "{kind: Volume, name: hoard}\n---\n"+having(app("mounts: {d: {volume: hoard, path: /d}}"))("pod/hoarder"))
	root := fmt.Sprintf("/proc/%d/root", c.awaitReady(t, 1, "hoarder").number("containers.app.pid"))

	writeFile(t, root+"/d/dump", make([]byte, 12<<20))
	writeFile(t, root+"/app.log", []byte("ERROR no table orders\n"))
	c.awaitRemark(t, "pod/hoarder", `its log file "/app.log": "ERROR no table orders"`)
	c.awaitSaid(t, 2, `its files take 12Mi, and \"dump\" has 12Mi of that`, "why", "volume/hoard", "-o", "json")
	if f := c.remark(t, "pod/hoarder", "its files take"); f != nil {
		t.Errorf("the pod has a finding about a volume with room: %v", f)
	}
}
