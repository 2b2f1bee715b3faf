package oci

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds/host"
)

func TestRecordIsReadBackFromItsLabels(t *testing.T) {
	want := record{
		ID: "abc-app-3", PodID: "abcdef", PodNamespace: "shop", PodName: "web", Container: "app",
		Generation: 3, SpecHash: "5eed", Digest: "sha256:1", Restarts: 2,
		Stop: host.StopSpec{Signal: "SIGINT", Grace: 90 * time.Second}, Given: givenLabel{500, 64 << 20, 1 << 30, 100, 8 << 20},
	}
	got, ok := parseRecord(want.ID, want.labels())
	if !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("read back %+v, want %+v", got, want)
	}
	labels := want.labels()
	labels[labelStarted], labels[labelStopping] = "2026-01-02T03:04:05.6Z", "true"
	labels[labelExit] = `{"code":137,"oom":true,"at":"2026-01-02T03:05:00Z"}`
	got, _ = parseRecord(want.ID, labels)
	if got.Started.Year() != 2026 || !got.Stopping || got.Exit == nil || got.Exit.Code != 137 || !got.Exit.OOM {
		t.Errorf("read back %+v", got)
	}
	if _, ok := parseRecord("other", map[string]string{"app": "something else's"}); ok {
		t.Error("another program's container was taken for one of ours")
	}
}

func TestContainerIDFitsContainerd(t *testing.T) {
	if got := containerID("0123456789abcdef", "app", 12); got != "0123456789ab-app-12" {
		t.Errorf("containerID = %q", got)
	}
	long := strings.Repeat("a", 63)
	one, other := containerID("0123456789abcdef", long, 1<<63), containerID("0123456789abcdef", long[:62]+"b", 1<<63)
	if len(one) > 76 || one == other {
		t.Errorf("containerID of long names: %q (%d bytes), %q", one, len(one), other)
	}
}

// Running containers have this hash on their labels. If it changed for the same spec, an
// upgrade of the peer would restart every container.
func TestSpecHashIsStable(t *testing.T) {
	pod := host.PodSandbox{ID: "1", NetNS: "/run/netns/x", Hostname: "web"}
	spec := host.ContainerSpec{
		Name: "app", Image: "localhost/hello:1", Digest: "sha256:1", Args: []string{"a"},
		Env: map[string]string{"B": "2", "A": "1"}, CPU: 500, Memory: 1 << 20,
		Mounts: []host.Mount{{Source: "/s", Target: "/t", ReadOnly: true}},
	}
	base := specHash(pod, spec)
	if want := "8a97255e4dc2ffadbed8c83bf27aca89"; base != want {
		t.Errorf("the hash is %q, and was %q in the first release", base, want)
	}

	// These fields must not change the hash. Every other one must, including those that are added later.
	unhashed := []string{
		"pod.ID", "pod.Namespace", "pod.Name", "spec.Name", // they identify the container, whose hashes are then compared
		"spec.Image", // the digest stands for it
		"pod.Resolv", "pod.Hosts", "pod.MachineNames", "pod.Stop.Signal", "pod.Stop.Grace", "pod.Stop.Last", "pod.Awaits", "pod.Worked",
		"spec.Role", "spec.Restart", "spec.MaxRestarts", "spec.Ports", "spec.ReservedCPU", "spec.ReservedMemory",
		"spec.Mounts.FromImage", "spec.Mounts.File", "spec.Mounts.Exact", // released hashes lack them
		"spec.Mounts.Foreign", "spec.Mounts.NoExec", // a share with other options has another source
		"spec.PreStop", "spec.PreStop.Name", "spec.PreStop.Command", "spec.PreStop.User", "spec.PreStop.WorkDir", "spec.PreStop.Env",
		"spec.PreStop.Timeout", "spec.HasRun",
	}
	var varied []string
	check := func(field string, change func()) {
		before := specHash(pod, spec)
		change()
		changed := specHash(pod, spec) != before
		if want := !slices.Contains(unhashed, field); changed != want {
			t.Errorf("a change of %s alone changes the hash: %v, want %v", field, changed, want)
		}
		varied = append(varied, field)
	}
	varyFields(t, "pod", reflect.ValueOf(&pod).Elem(), check)
	varyFields(t, "spec", reflect.ValueOf(&spec).Elem(), check)
	for _, field := range unhashed {
		if !slices.Contains(varied, field) {
			t.Errorf("%s is listed, but is no field", field)
		}
	}

	spec.Digest = ""
	renamed := spec
	renamed.Image = "localhost/hello:renamed"
	if specHash(pod, renamed) == specHash(pod, spec) {
		t.Error("without a digest, a change of the image does not change the hash")
	}
}

// varyFields calls check for each field below v, with a function that changes only that field. It restores v afterwards.
func varyFields(t *testing.T, name string, v reflect.Value, check func(field string, change func())) {
	old := reflect.ValueOf(v.Interface())
	defer v.Set(old)

	switch {
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			varyFields(t, name+"."+v.Type().Field(i).Name, v.Field(i), check)
		}
	case v.Kind() == reflect.Slice:
		check(name, func() { v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem()))) })
		varyFields(t, name, v.Index(v.Len()-1), check)
	case v.Kind() == reflect.Map:
		other := reflect.MakeMap(v.Type())
		other.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
		check(name, func() { v.Set(other) })
	case v.Kind() == reflect.Func:
		check(name, func() { v.Set(reflect.MakeFunc(v.Type(), nil)) })
	case v.Kind() == reflect.String:
		check(name, func() { v.SetString(v.String() + "x") })
	case v.Kind() == reflect.Bool:
		check(name, func() { v.SetBool(!v.Bool()) })
	case v.CanInt():
		check(name, func() { v.SetInt(v.Int() + 1) })
	case v.CanUint():
		check(name, func() { v.SetUint(v.Uint() + 1) })
	default:
		t.Fatalf("%s is a %s; teach varyFields to change that", name, v.Kind())
	}
}

func TestResources(t *testing.T) {
	r := resources(host.ContainerSpec{CPU: 500, Memory: 1 << 30}, true)
	if *r.CPU.Quota != 50_000 || *r.CPU.Period != 100_000 || *r.CPU.Shares != 512 || *r.Memory.Limit != 1<<30 || *r.Memory.Swap != 1<<30 {
		t.Errorf("half a core and 1 GiB are %+v, %+v", r.CPU, r.Memory)
	}
	if r = resources(host.ContainerSpec{CPU: 1}, true); *r.CPU.Quota != 1000 || *r.CPU.Shares != 2 || r.Memory != nil {
		t.Errorf("the least of a core is %+v", r.CPU)
	}
	if r = resources(host.ContainerSpec{Memory: 1 << 20}, false); r.CPU != nil || r.Memory.Swap != nil {
		t.Errorf("memory alone, without swap accounting, is %+v", r)
	}
}

func TestCounter(t *testing.T) {
	v1, v2 := "oom_kill_disable 0\nunder_oom 0\noom_kill 2\n", "low 0\noom 3\noom_kill 3\n"
	if n, err := counter(v1, "oom_kill"); n != 2 || err != nil {
		t.Errorf("cgroup v1: %d, %v", n, err)
	}
	if n, err := counter(v2, "oom_kill"); n != 3 || err != nil {
		t.Errorf("cgroup v2: %d, %v", n, err)
	}
	if _, err := counter("under_oom 0\n", "oom_kill"); err == nil {
		t.Error("a missing counter was found")
	}
}

func TestStopSignals(t *testing.T) {
	for name, want := range map[string]string{"SIGINT": "interrupt", "int": "interrupt", "": "terminated", "SIGNONSENSE": "terminated"} {
		if got := stopSignal(name).String(); got != want {
			t.Errorf("stopSignal(%q) = %s, want %s", name, got, want)
		}
	}
}

func TestPlainReason(t *testing.T) {
	text := `failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: exec: "/x": no such file: unknown`
	if got := plainReason(text); got != `exec: "/x": no such file` {
		t.Errorf("plainReason = %q", got)
	}
}

func TestExitBoardTellsOnce(t *testing.T) {
	b := newExitBoard()
	b.post("a", host.Exit{Container: "a", Code: 1})
	b.post("a", host.Exit{Container: "a", Code: 1})
	if got := b.take(); len(got) != 1 {
		t.Errorf("an exit posted twice was kept as %+v", got)
	}
	b.forget("a")
	for range maxUntold + 5 {
		b.forget("a")
		b.post("a", host.Exit{Container: "a"})
	}
	if got := b.take(); len(got) != maxUntold {
		t.Errorf("%d exits wait; the limit is %d", len(got), maxUntold)
	}
}

func TestConfigIsChecked(t *testing.T) {
	good := Config{Logger: discard(), Socket: "/s", Namespace: "starling-2", StateDir: "/d", LoggerPath: "/p"}
	if err := good.validate(); err != nil {
		t.Errorf("a good configuration: %v", err)
	}
	for name, spoil := range map[string]func(*Config){
		"Logger":    func(c *Config) { c.Logger = nil },
		"socket":    func(c *Config) { c.Socket = "relative" },
		"namespace": func(c *Config) { c.Namespace = "a/b" },
		"directory": func(c *Config) { c.StateDir = "" },
		"program":   func(c *Config) { c.LoggerPath = "peer" },
	} {
		c := good
		spoil(&c)
		if _, err := New(c); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("a bad %s: %v", name, err)
		}
	}
}
