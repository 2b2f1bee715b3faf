package kernel

import (
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"starling.dev/starling/sched/device"
)

func TestAMachineLacksOnlyPathsThatItWouldReport(t *testing.T) {
	dev := fstest.MapFS{
		"dri/card0": {}, "ttyUSB0": {}, "shm/private": {},
		"serial/by-id/stick": {Mode: fs.ModeSymlink, Data: []byte("../../ttyUSB0")}, "cards": {Mode: fs.ModeSymlink, Data: []byte("dri")},
	}
	nodes := DeviceNodes(dev)
	for path, want := range map[string]bool{
		"/dev": false, "/dev/dri": false, "/dev/serial/by-id/stick": false, "/dev/cards/card0": false, "/dev/loop7": false, "/srv/node": false,
		"/dev/dri/card1": true, "/dev/ttyUSB1": true, "/dev/kvm": true,
	} {
		if device.Lacks(nodes, path) != want {
			t.Errorf("%q lacks %s: want %v", nodes, path, want)
		}
	}
	if strings.Contains(fmt.Sprint(nodes), "private") {
		t.Errorf("shared memory is among %q", nodes)
	}

	for i := range 2000 {
		dev[fmt.Sprint("sd", i)] = &fstest.MapFile{}
	}
	if nodes := DeviceNodes(dev); nodes != nil || device.Lacks(nodes, "/dev/ttyUSB0") {
		t.Errorf("a machine with too many devices reports %d", len(nodes))
	}
}

func TestAnInvalidFileHidesNoOther(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"bad.json":  {Data: []byte("{")},
		"good.yaml": {Data: []byte(`{cdiVersion: 0.6.0, kind: a.org/gpu, devices: [{name: one, containerEdits: {env: [A=b]}}]}`)},
	})
	if err != nil {
		t.Fatal(err)
	}

	names, invalid := CDI([]string{dir + "/missing", dir})
	if fmt.Sprint(names) != "[a.org/gpu=one]" || !strings.Contains(fmt.Sprint(invalid), "bad.json") {
		t.Errorf("got %q, %v", names, invalid)
	}
}
