package daemon

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/backup"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/pod"
)

// Volumes outlive their pod for a day. Only the next pod of the same owner gets them.
func TestVolumesComeBackToTheirOwner(t *testing.T) {
	v := &volumes{dir: t.TempDir()}
	ensure := func(pod, owner string) string {
		t.Helper()
		path, err := v.Ensure(t.Context(), host.VolumeDir{PodID: pod, Owner: owner, Name: "data"})
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	wrote := func(path string) bool {
		_, err := os.Stat(filepath.Join(path, "rows"))
		return err == nil
	}
	if err := os.WriteFile(filepath.Join(ensure("a1", "pod/db"), "rows"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := v.Ensure(t.Context(), host.VolumeDir{PodID: "a2", Owner: "pod/db", Name: "data"}); err == nil {
		t.Error("two pods have the volumes of one owner")
	}
	if err := v.Release(t.Context(), "a1"); err != nil {
		t.Fatal(err)
	}
	if wrote(ensure("b1", "pod/other")) {
		t.Error("another pod got the data")
	}
	if err := v.collect(pod.VolumesKept - time.Minute); err != nil {
		t.Fatal(err)
	}
	if !wrote(ensure("a2", "pod/db")) {
		t.Error("the next pod of the owner has an empty volume")
	}
	if err := errors.Join(v.Release(t.Context(), "a2"), v.collect(pod.VolumesKept+time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(v.released("a2")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the volumes are still there after their time: %v", err)
	}
}

// A pod gets no empty volume in place of one whose disk is not mounted.
func TestMissingVolumeIsNotReplaced(t *testing.T) {
	v := &volumes{dir: filepath.Join(t.TempDir(), "volumes")}
	ensure := func() error {
		_, err := v.Ensure(t.Context(), host.VolumeDir{PodID: "a1", Owner: "pod/db", Name: "data"})
		return err
	}
	if err := errors.Join(ensure(), os.RemoveAll(v.dir)); err != nil {
		t.Fatal(err)
	}
	if ensure() == nil {
		t.Error("the pod got an empty volume")
	}
	if err := errors.Join(os.MkdirAll(v.kept("a1"), 0o700), ensure()); err != nil {
		t.Errorf("after a person created the directory: %v", err)
	}
}

// The last released volumes are the next ones of their owner, and a date of the machine never makes volumes old.
func TestReleasedVolumesHaveAnAgeAndNoDate(t *testing.T) {
	v := &volumes{dir: t.TempDir()}
	for _, name := range []string{"c", "a", "b"} {
		if err := os.MkdirAll(v.kept(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(v.kept(name), ownerFile), []byte("pod/db"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := v.Release(t.Context(), name); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chtimes(v.released("c"), time.Time{}, time.Now()); err != nil {
		t.Fatal(err)
	}
	if err := v.collect(time.Hour); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(v.released("c")); err != nil {
		t.Errorf("volumes that were just changed are removed: %v", err)
	}
	if err := os.RemoveAll(v.released("c")); err != nil {
		t.Fatal(err)
	}
	if _, err := v.Ensure(t.Context(), host.VolumeDir{PodID: "d", Owner: "pod/db", Name: "data"}); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(v.released("b")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the next pod did not get the volumes that were released last: %v", err)
	}
}

// The volumes of a stopped deployment outlive its pods as long as it exists.
func TestVolumesStayWithTheirDeployment(t *testing.T) {
	exists := true
	v := &volumes{dir: t.TempDir(), exists: func(_ context.Context, key api.Key) bool {
		return exists && (key.String() == "deployment/store" || key.String() == "pod/moved")
	}}
	for id, owner := range map[string]string{"a1": "deployment/store/store-0", "b1": "pod/db", "c1": "pod/moved"} {
		if _, err := v.Ensure(t.Context(), host.VolumeDir{PodID: id, Owner: owner, Name: "data"}); err != nil {
			t.Fatal(err)
		}
		if err := v.Release(t.Context(), id); err != nil {
			t.Fatal(err)
		}
	}
	left := func() (list []string) {
		for range 48 {
			if err := errors.Join(v.keep(t.Context()), v.collect(time.Hour)); err != nil {
				t.Fatal(err)
			}
		}
		for _, id := range []string{"a1", "b1", "c1"} {
			if _, err := os.Stat(v.released(id)); err == nil {
				list = append(list, id)
			}
		}
		return list
	}
	if got := left(); !slices.Equal(got, []string{"a1", "c1"}) {
		t.Errorf("after two days the volumes of %q are left, want those of the objects that exist", got)
	}
	if exists = false; len(left()) > 0 {
		t.Error("the volumes of a deleted deployment stay for ever")
	}
}

// A restore refuses empty directories, and hands data that was copied without the owner file to its next pod.
func TestRestoreNeedsOnlyTheData(t *testing.T) {
	cfg := Config{Data: t.TempDir()}
	v := &volumes{dir: filepath.Join(cfg.Data, "volumes")}
	h := backup.Header{Released: map[string]string{"a1": "db on m1"}, Owners: map[string]string{"a1": "deployment/db/db-0"}}
	for _, dir := range []string{"", "data", "data/rows"} {
		err := errors.Join(os.MkdirAll(filepath.Join(v.released("a1"), dir), 0o700), adoptVolumes(cfg, h, false))
		if (err == nil) != (dir == "data/rows") {
			t.Errorf("with the directory %q: %v", dir, err)
		}
	}
	path, err := v.Ensure(t.Context(), host.VolumeDir{PodID: "a2", Owner: h.Owners["a1"], Name: "data"})
	if _, lost := os.Stat(filepath.Join(path, "rows")); err != nil || lost != nil {
		t.Errorf("the next pod lacks the data: %v, %v", err, lost)
	}
}
