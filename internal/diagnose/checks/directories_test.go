package checks

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

func TestEmptyDirectoryOfTheMachine(t *testing.T) {
	dir, b := t.TempDir(), newBox(0)
	d := Directories{Now: func() time.Time { return b.now }, Self: "m1"}
	check := func(source string, readOnly bool) []*apiv1.Finding {
		b.Setup.Mounts = []pod.Mount{{Field: "mounts.www", Path: "/www", Type: pod.MountMachine, Source: source, ReadOnly: readOnly}}
		return d.Check(t.Context(), []Container{b.Container})
	}
	want := fmt.Sprintf(`notice: pod/web-0: container app mounts the directory %q of m1 at "/www", and it is empty. `, dir) +
		"If a disk or a share belongs there, mount it on m1 and restart the pod. " +
		"If the path is wrong, correct mounts.www.machine with `peer edit deployment/web`."

	reads(t, check(dir, true), want)
	if found := check(dir, false); len(found) != 1 || found[0].GetFigures()[finding.FigureEvidence] != finding.ForWhy {
		t.Errorf("a directory that may still be filled has the findings %v, want a hint for why", found)
	}
	b.pass(timeToFill)
	reads(t, check(dir, false), want)

	file := filepath.Join(dir, "index.html")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	reads(t, check(dir, true))
	reads(t, check(file, true))
}

func TestDirectoryThatHangsIsNotReadAgain(t *testing.T) {
	dir, b := t.TempDir(), newBox(time.Hour)
	b.Setup.Mounts = []pod.Mount{{Type: pod.MountMachine, Source: dir}}
	d := Directories{Now: time.Now, listings: map[string]*listing{dir: {done: make(chan struct{})}}}
	reads(t, d.Check(t.Context(), []Container{b.Container}))
}
