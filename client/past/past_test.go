package past

import (
	"errors"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
)

var (
	noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	db   = api.Key{Kind: "Volume", Namespace: "shop", Name: "db"}
)

func minute(n int) time.Time { return noon.Add(time.Duration(n) * time.Minute) }

func at(n int) Moment { return Moment{minute(n), minute(n + 1).Add(-time.Millisecond)} }

func data(name string, role Kind, from, until int) *apiv1.VolumeData {
	machine, name, _ := strings.Cut(name, "/")
	return &apiv1.VolumeData{
		Key: rpc.KeyTo(db), Machine: machine, Name: name, Role: string(role),
		TimeMs: minute(from).UnixMilli(), UntilMs: minute(until).UnixMilli(),
	}
}

func finder(at Moment, list ...*apiv1.VolumeData) Finder {
	backups := func() ([]*apiv1.VolumeBackup, error) {
		return []*apiv1.VolumeBackup{{Id: "nightly", TimeMs: minute(-600).Add(2 * time.Second).UnixMilli()}}, nil
	}
	return Finder{Volume: db, Home: "m1", Listed: &apiv1.VolumesResponse{Data: list}, Backups: backups, At: at}
}

func TestClosestStateWithoutLaterWritesIsChosen(t *testing.T) {
	all := []*apiv1.VolumeData{
		data("m1/1", "home", 0, 0), data("m1/1@1", Timed, 0, 20), data("m1/2", "snapshot", 25, 25), data("m1/1@2", Timed, 30, 30),
		data("m2/1", Copy, 40, 41),
	}
	for _, c := range []struct {
		at, instant int
		want        string
	}{{10, 10, "m1/1@1"}, {24, 20, "m1/1@1"}, {29, 25, "m1/2"}, {30, 30, "m1/1@2"}, {50, 30, "m1/1@2"}} {
		got, err := finder(at(c.at), all...).Find()
		if err != nil || got.ID() != c.want || !got.Instant.Equal(minute(c.instant)) {
			t.Errorf("at minute %d: got %s of %s, %v; want %s", c.at, got.ID(), got.Instant, err, c.want)
		}
	}
}

func TestAStateAnswersOnlyUntilItWasReplaced(t *testing.T) {
	first, restored := data("m1/1", "home", 0, 0), data("m1/2", "set aside", 24, 24)
	first.BeganMs = []int64{minute(-5).UnixMilli(), minute(30).UnixMilli()} // the restore was undone
	restored.BeganMs = []int64{minute(20).UnixMilli()}
	all := []*apiv1.VolumeData{first, restored, data("m1/1@1", Timed, 0, 50), data("m1/2@1", Timed, 22, 23)}

	for n, want := range map[int]string{10: "m1/1@1", 21: "", 23: "m1/2@1", 29: "m1/2", 30: "m1/1@1", 60: "m1/1@1"} {
		got, err := finder(at(n), all...).Find()
		if (want == "") != (err != nil) || (err == nil && got.ID() != want) {
			t.Errorf("at minute %d: got %s, %v; want %q", n, got.ID(), err, want)
		}
	}
}

func TestBackupThatBeginsWithinTheNamedMinuteCounts(t *testing.T) {
	if got, err := finder(at(-600)).Find(); err != nil || got.ID() != "nightly" {
		t.Errorf("got %+v, %v", got, err)
	}
	if got, err := finder(at(-601)).Find(); err != nil || !strings.Contains(got.Lack, "only from") {
		t.Errorf("before the first backup: %+v, %v", got, err)
	}
}

func TestCopyCountsWhileTheHomeIsDown(t *testing.T) {
	for n, want := range map[int]string{40: "nightly", 50: "m2/1"} { // at 40, it may have later writes
		f := finder(at(n), data("m2/1", Copy, 40, 41))
		f.Listed.View = &apiv1.View{Unreachable: []string{"m1"}}
		if got, err := f.Find(); err != nil || got.ID() != want || len(got.Doubts) != 1 {
			t.Errorf("at minute %d: got %+v, %v; want %s, and a doubt", n, got, err, want)
		}
	}
}

func TestVolumeWhosePastIsUnreachableDoesNotCountAsEmpty(t *testing.T) {
	silent, broken := finder(at(-700)), finder(at(0))
	silent.Listed.View = &apiv1.View{Unreachable: []string{"m1"}}
	broken.Backups = func() ([]*apiv1.VolumeBackup, error) { return nil, errors.New("wrong password") }

	for _, f := range []Finder{silent, broken} {
		if got, err := f.Find(); err == nil {
			t.Errorf("got %+v", got)
		}
	}
}

func TestASilentMachineMayHaveBeenTheHome(t *testing.T) {
	for _, n := range []int{-700, 40} { // before the first backup, and long after the last
		f := finder(at(n))
		f.Listed.View = &apiv1.View{Unreachable: []string{"m3"}}
		if got, err := f.Find(); err != nil || !strings.Contains(got.Lack+strings.Join(got.Doubts, ""), "m3 can't be reached") {
			t.Errorf("at minute %d: got %+v, %v", n, got, err)
		}
	}
}

func TestVolumesOfOneMachineGetOneInstant(t *testing.T) {
	uploads := finder(at(30), data("m1/1@1", Timed, -9, 19), data("m1/1@2", Timed, 20, 59))
	rows := finder(at(30), data("m1/1@1", Timed, -1, -1), data("m1/1@2", Timed, 59, 59))
	uploads.Align = [][]State{uploads.OnMachines(), rows.OnMachines()}

	if got, err := uploads.Find(); err != nil || got.ID() != "m1/1@1" || !got.Instant.Equal(minute(-1)) {
		t.Errorf("got %s of %s, %v", got.ID(), got.Instant, err)
	}
}
