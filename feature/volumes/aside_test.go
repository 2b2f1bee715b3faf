package volumes

import (
	"cmp"
	"context"
	"net"
	"os"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

func TestDataThatWasSetAsideHasASizeAndAnAge(t *testing.T) {
	s, k, dir := holding(t)
	written, backdated := time.Now().Add(-time.Second), time.Unix(1e9, 0) // the kernel's clock for files lags a little
	must(t, os.WriteFile(dir+"/rows", make([]byte, 1<<20), 0o600))
	must(t, os.Chtimes(dir+"/rows", backdated, backdated))
	must(t, os.Chtimes(dir, backdated, backdated))
	must(t, s.Tidy(t.Context(), time.Minute))
	if got := SetAside(t.Context(), s); len(got) != 0 {
		t.Errorf("the home counts as set aside: %+v", got)
	}

	k.Live.Claim = host.Claim{Machine: "m2", Term: 2, Generation: 2}
	must(t, s.Tidy(t.Context(), time.Minute))
	for _, got := range [][]Item{SetAside(t.Context(), s), s.List(t.Context(), nil)} {
		if len(got) != 1 || got[0].Used < 1<<20 || got[0].Time.Before(written) {
			t.Errorf("got %+v, want one item of 1Mi from %s", got, written)
		}
	}
}

func TestAMoveBeforeTheFirstUseLeavesNoCopy(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(s *Store, k *Known, dir string) error
		want   record.Role
	}{
		"unused": {func(*Store, *Known, string) error { return nil }, record.Empty},
		"used by a pod": {func(s *Store, k *Known, _ string) error {
			_, err := s.Use(t.Context(), "pod", k.Live.Key, k.Live.Version())
			must(t, err)
			return s.Release("pod", nil)
		}, record.Copy},
		"filled by hand": {func(_ *Store, _ *Known, dir string) error { return os.WriteFile(dir+"/rows", nil, 0o600) }, record.Copy},
	} {
		s, k, dir := holding(t)
		must(t, tt.before(s, k, dir))
		must(t, s.name(k.Live.Key).update(0, func(r *record.Record) error {
			_, round, err := r.Begin(k.Live.Volume, host.Send{Purpose: host.SendLast})
			must(t, err)
			_, err = r.Give(k.Live.Volume, round, "m2", time.Now())
			return err
		}))
		if got := s.List(t.Context(), nil)[0].Role; got != tt.want {
			t.Errorf("%s: the former home is listed as %q, want %q", name, got, tt.want)
		}
	}
}

func TestACopyIsEmptyUntilItsVolumeWasUsed(t *testing.T) {
	_, k, dir := holding(t)
	spare := &Store{Dir: t.TempDir(), Known: func(context.Context, api.Key) Known { return *k }}
	for i, want := range []record.Role{record.Empty, record.Copy} {
		sent := round{Volume: k.Live.Volume, Number: int64(i + 1), Blank: want == record.Empty}
		must(t, spare.receive(t.Context(), sent, func(to *mirror.Target, journal string) error {
			near, far := net.Pipe()
			ended := make(chan error)
			go func() {
				files, err := mirror.Scan(dir)
				ended <- cmp.Or(err, mirror.Send(far, far, mirror.Source{Dir: dir, Files: files}), far.Close())
			}()
			return cmp.Or(to.Receive(near, near, func() { near.Close() }, journal), near.Close(), <-ended)
		}))
		if got := spare.List(t.Context(), nil)[0].Role; got != want {
			t.Errorf("after round %d, the copy is listed as %q, want %q", sent.Number, got, want)
		}
	}
}

func TestAVolumeWithADamagedRecordIsListed(t *testing.T) {
	s, k, _ := holding(t)
	must(t, os.WriteFile(s.name(k.Live.Key).file(), []byte("{"), 0o600))
	if got := s.List(t.Context(), nil); len(got) != 1 || got[0].Key != k.Live.Key || got[0].Role != record.Aside {
		t.Errorf("got %+v, want its directory as data that was set aside", got)
	}
}
