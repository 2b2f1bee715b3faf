//go:build system

package volumes

import (
	"context"
	"os/exec"
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/restic"
	"starling.dev/starling/kinds/host"
)

func TestARestoredClusterSparesTheBackupsOfTheOriginal(t *testing.T) {
	s, k, dir := holding(t)
	s.Secret = func(context.Context, api.Key) (map[string]string, error) {
		return map[string]string{restic.Password: "open sesame"}, nil
	}
	b := host.Backup{Repository: t.TempDir() + "/r", Create: true, Keep: map[string]int64{"daily": 1}}
	list := func() (all []restic.Snapshot) {
		err := s.Repository(t.Context(), k.Live.Key, b, func(r restic.Repository) (err error) {
			all, err = r.Snapshots(t.Context())
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	list()

	t.Setenv("RESTIC_PASSWORD", "open sesame")
	old := exec.Command("restic", "--no-cache", "-r", b.Repository, "backup",
		"--host=m1", "--tag="+k.Live.ID, "--time=2020-01-01 00:00:00", dir)
	if out, err := old.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v", out, err)
	}

	original := *k
	k.Restores = "abc "
	if _, err := s.Backup(t.Context(), k.Live.Volume, b); err != nil {
		t.Fatal(err)
	}

	all := list()
	if len(all) != 2 {
		t.Fatalf("the repository has %+v", all)
	}
	got := []bool{original.Owns(all[0]), original.Owns(all[1]), k.Owns(all[0]), k.Owns(all[1])}
	if !slices.Equal(got, []bool{true, false, true, true}) {
		t.Errorf("the original and the restored cluster own %v", got)
	}
}

func TestAVolumeKeepsItsBackupsWhenItsDeletionIsUndone(t *testing.T) {
	s, k, dir := holding(t)
	s.Secret = func(context.Context, api.Key) (map[string]string, error) {
		return map[string]string{restic.Password: "open sesame"}, nil
	}
	b := host.Backup{Repository: t.TempDir() + "/r", Create: true, OpenOnly: true, Keep: map[string]int64{"daily": 1}}
	_, err := s.Backup(t.Context(), k.Live.Volume, b)
	must(t, err)

	t.Setenv("RESTIC_PASSWORD", "open sesame")
	for year, id := range map[string]string{"2020": "first", "2021": "first", "2022": "stranger"} {
		old := exec.Command("restic", "--no-cache", "-r", b.Repository, "backup", "--tag="+id, "--time="+year+"-06-01 00:00:00", dir)
		if out, err := old.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v", out, err)
		}
	}

	k.Former = "first second"
	if saved, err := s.Backup(t.Context(), k.Live.Volume, b); err != nil || saved.Inherited.Year() != 2021 {
		t.Errorf("got %+v, %v; want the backup of 2021", saved, err)
	}

	b.OpenOnly = false
	_, err = s.Backup(t.Context(), k.Live.Volume, b)
	must(t, err)
	must(t, s.Repository(t.Context(), k.Live.Key, b, func(r restic.Repository) error {
		all, err := r.Snapshots(t.Context())
		if len(all) != 3 || !k.Owns(all[0]) || k.Owns(all[1]) || !k.Owns(all[2]) {
			t.Errorf("got %+v; want all but that of 2020", all)
		}
		return err
	}))
}
