package checks

import (
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/pod"
)

// fakeInside implements Inside. Its maps are by path.
type fakeInside struct {
	programs    []string
	descriptors Descriptors
	tmpfs       map[string]Space
	hidden      map[string][]string
}

func (f fakeInside) Descriptors() Descriptors        { return f.descriptors }
func (f fakeInside) Tmpfs(path string) Space         { return f.tmpfs[path] }
func (f fakeInside) Hidden(path string) []string     { return f.hidden[path] }
func (f fakeInside) Overridden(path string) []string { return f.hidden[path] }
func (f fakeInside) Programs() []string              { return f.programs }

func TestProcessAtItsLimitOfOpenFiles(t *testing.T) {
	b := newBox(time.Hour)
	b.Inside = fakeInside{descriptors: Descriptors{Open: 1020, Limit: 1024}}
	reads(t, b.after(0), "warning: pod/web-0: container app has a process at or near its limit of 1024 open files, "+
		"where opening files and connections fails. "+
		"Raise spec.containers.app.ulimits.nofile with `peer edit deployment/web`, unless the program leaks files or connections.")

	b.Inside = fakeInside{descriptors: Descriptors{Open: 900, Limit: 1024}}
	reads(t, b.after(0))
}

func TestFullTmpfs(t *testing.T) {
	b := newBox(time.Hour)
	b.Setup.Mounts = []pod.Mount{{Field: "mounts.up", Path: "/up", Type: pod.MountTmpfs}}
	b.Inside = fakeInside{tmpfs: map[string]Space{"/up": {Bytes: 2 << 20}, sharedMemory: {Bytes: 64 << 20, FreeBytes: 4096}}}
	reads(t, b.after(0),
		`warning: pod/web-0: container app has filled its tmpfs of 2Mi at "/up". `+
			"Delete some files there, or raise mounts.up.tmpfs with `peer edit deployment/web`.",
		`warning: pod/web-0: container app has filled its tmpfs of 64Mi at "/dev/shm". `+
			"Add a larger tmpfs with the path /dev/shm to spec.containers.app.mounts with `peer edit deployment/web`.")

	b.Inside = fakeInside{tmpfs: map[string]Space{"/up": {Bytes: 2 << 20, FreeBytes: 1 << 20}}}
	reads(t, b.after(0))
}

// hasCodes compares the codes of findings.
func hasCodes(t *testing.T, found []*apiv1.Finding, want string) {
	t.Helper()
	got := ""
	for _, f := range found {
		got += f.GetCode()
	}
	if got != want {
		t.Errorf("got %v, want %q", found, want)
	}
}

func TestVolumeWithoutInodes(t *testing.T) {
	for space, want := range map[Space]int{{Inodes: 4096, FreeInodes: 3}: 1, {Inodes: 4096, FreeInodes: 400}: 0, {}: 0} {
		if got := outOfInodes(mount{VolumeMount: dataMount}, space); len(got) != want {
			t.Errorf("%+v: got %v", space, got)
		}
	}
}

func TestThrashingTakesBothTightMemoryAndRefaults(t *testing.T) {
	b := newBox(time.Hour)
	b.counters = Counters{Unreclaimable: 31 << 20, Refaults: 1e9}
	hasCodes(t, b.after(0), "")
	hasCodes(t, b.after(time.Minute), "")

	b.counters = Counters{Unreclaimable: 8 << 20, Refaults: 2e9}
	hasCodes(t, b.after(time.Minute), "")

	b.counters = Counters{Unreclaimable: 31 << 20, Refaults: 3e9}
	hasCodes(t, b.after(time.Minute), pod.MemoryThrashing)
	hasCodes(t, b.after(linger), "")
}

func TestDroppedConnectionsAreReportedForMinutes(t *testing.T) {
	b, overflows := newBox(time.Hour), uint64(0)
	b.Overflows = func() uint64 { return overflows }
	hasCodes(t, b.after(0), "")

	overflows = 40
	hasCodes(t, b.after(time.Minute), pod.AcceptQueueFull)
	hasCodes(t, b.after(linger), "")
}
