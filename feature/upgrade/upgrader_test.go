package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/upgrade/release"
	"starling.dev/starling/feature/upgrade/releasetest"
)

// offered returns a request for version 2, whose archive is signed as the given version. The cluster has replaced
// the request since.
func offered(t *testing.T, version string) (*Upgrader, Request) {
	public, key := releasetest.Keys(t)
	dir, program := t.TempDir(), []byte("#!/bin/sh\necho 2")
	u := New(Config{
		Releases: Releases{dir, public.String()}, Process: Process{program: dir + "/peer"}, Self: "m1", Version: "1",
		Machines: func(context.Context) []Machine { return cluster("1") },
		Sources:  func(context.Context, *apiv1.Release) iter.Seq[io.Reader] { return slices.Values([]io.Reader{}) },
		Health:   func(context.Context) (*apiv1.HealthResponse, error) { return nil, nil },
	})
	signature := release.Sign(key, release.ID{Version: version, Arch: runtime.GOARCH}, program)
	added, err := u.cfg.Add(bytes.NewReader(releasetest.Archive(t, program, signature)))
	if err != nil {
		t.Fatal(err)
	}
	return u, Request{To: "2", Digest: added.GetDigest(), Timeout: time.Minute}
}

func TestOnlyTheRequestedVersionRuns(t *testing.T) {
	u, r := offered(t, "0")
	if err := u.prepare(t.Context(), r); !strings.Contains(fmt.Sprint(err), "signed as starling 0") {
		t.Errorf("got %v", err)
	}
}

func TestARefusedProgramIsNotTried(t *testing.T) {
	u, r := offered(t, "2")
	u.cfg.Accept = func(_ context.Context, program string) error { return fmt.Errorf("%s is too old", program) }
	if err := u.prepare(t.Context(), r); fmt.Sprint(err) != u.cfg.Process.candidate()+" is too old" {
		t.Errorf("got %v", err)
	}
}

func TestNoRequestBlocksLaterOnes(t *testing.T) {
	u, r := offered(t, "2")
	r.Check, r.Number = math.MaxInt64, math.MaxInt64
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if err := u.prepare(ctx, r); err != nil || ctx.Err() != nil {
		t.Errorf("the machine keeps preparing a replaced request: %v", err)
	}
	edits, _ := requests([]Machine{{Request: r}}, Request{To: "3"}, nil, nil)
	if next := MachineOf("m1", true, edits[0].GetFields(), nil); latest([]Machine{next}).To != "3" {
		t.Errorf("request %d can't be finished", next.Number)
	}
}
