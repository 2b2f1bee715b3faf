//go:build system

package oci

import (
	"os"
	"strings"
	"testing"

	"starling.dev/starling/kinds/host"
)

// cdiFile has the parts of a GPU's file. Its second device has no driver, and is not among those that every container may open.
const cdiFile = `
cdiVersion: 0.7.0
kind: example.com/gpu
devices:
- {name: "0", containerEdits: {deviceNodes: [{path: /dev/gpu0, hostPath: DIR/gpu0}]}}
- {name: "1", containerEdits: {deviceNodes: [{path: /dev/gpu1, hostPath: DIR/gpu1}]}}
- {name: gone, containerEdits: {deviceNodes: [{path: /dev/gpu2, hostPath: DIR/gpu2}]}}
containerEdits:
  env: [DRIVER=7]
  additionalGids: [4444]
  mounts: [{hostPath: DIR/library, containerPath: /lib/gpu.so, options: [bind, ro]}]
  hooks: [{hookName: createContainer, path: /bin/touch, args: [touch, DIR/hooked]}]
`

func TestContainersShareCDIDevices(t *testing.T) {
	dir := t.TempDir()
	f := newFixture(t, func(c *Config) { c.CDIDirs = []string{dir} })
	run(t, "sh", "-ec", `cd $0; mknod gpu0 c 1 3; mknod gpu1 c 120 0; echo kernels >library; echo "$1" >gpu.yaml`,
		dir, strings.ReplaceAll(cdiFile, "DIR", dir))

	one, all := app(), app()
	one.User, one.Isolation.CDI = "7", []string{"gpu:1"}
	all.Name, all.Isolation.CDI = "all", []string{"example.com/gpu=all"}
	f.ensure(one, all)

	for name, second := range map[string]string{"app": "gpu1: no such file", "all": "gpu1: no such device"} {
		got, _ := f.output(name, "/bin/probe", "cat", "/dev/gpu0", "/lib/gpu.so", "/proc/1/environ", "/proc/1/status", "/dev/gpu1")
		for _, want := range []string{"kernels", "DRIVER=7", "4444", second} {
			if !strings.Contains(got, want) || strings.Contains(got, "gpu0") {
				t.Errorf("%s: want %q in\n%s", name, want, got)
			}
		}
	}
	if _, err := os.Stat(dir + "/hooked"); err != nil {
		t.Errorf("the hook has not run: %v", err)
	}

	for request, want := range map[string]string{"gpu:3": "has only 2 of 3", "gpu=gone": "generate its CDI file again"} {
		one.Isolation.CDI = []string{request}
		if _, err := f.Containers().Ensure(f.ctx, f.pod, []host.ContainerSpec{one, all}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", request, err)
		}
	}
}
