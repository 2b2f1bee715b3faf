//go:build system

package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"starling.dev/starling/sim/lab"
)

// A Compose service runs without its GPU until a machine has a CDI file, and then moves there. A pod waits for that.
func TestAServiceMovesToAnAddedGPU(t *testing.T) {
	c, file := need(t), filepath.Join(t.TempDir(), "compose.yaml")
	check(t, os.WriteFile(file, []byte(`
name: model
services:
  web: {image: "`+helloImage+`", devices: [example.com/gpu=all], ports: ["18089:8080"]}
`), 0o644))
	says(t, c.ask(t, 1, "", "apply", "-f", file).String(), "it runs without example.com/gpu=all")
	c.awaitReady(t, 1, "deployment/model/web")
	waiting := `{kind: Pod, name: waits, spec: {containers: {app: {image: "` + helloImage + `", cdi: ["example.com/gpu:1"]}}}}`
	says(t, c.ask(t, 1, waiting, "apply", "-f", "-").String(), "m1 has no CDI device of the kind example.com/gpu")

	dir := filepath.Join(lab.DataDir, labName, "2", "data", "cdi")
	check(t, os.Mkdir(dir, 0o755))
	check(t, os.WriteFile(dir+"/gpu.yaml", []byte(`
cdiVersion: 0.6.0
kind: example.com/gpu
devices: [{name: "0", containerEdits: {env: [GREETING=accelerated], deviceNodes: [{path: /dev/gpu0, hostPath: /dev/null}]}}]
`), 0o644))
	if machine := c.awaitReady(t, 1, "pod/waits").status("machine"); machine != "m2" {
		t.Errorf("the pod runs on %s", machine)
	}

	c.must(t, 2, "apply", "-f", file)
	until(t, "the service has the GPU", func() bool { return fetchFrom(c, 2, "http://127.0.0.1:18089") == "accelerated from web\n" })
}
