package probes

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/kinds/pod"
)

func TestOnlyAFailureDuringAFreezeIsAskedAgain(t *testing.T) {
	errBroken := errors.New("broken")
	frozen := func() oci.Freezes { return oci.Freezes{Count: 1, Began: 1} }
	thawedNow := func() oci.Freezes { return oci.Freezes{Count: 1, Began: 1, Ended: oci.BootTime()} }
	thawedBefore := func() oci.Freezes { return oci.Freezes{Count: 1, Began: 1, Ended: 2} }
	never := func() oci.Freezes { return oci.Freezes{} }

	for name, c := range map[string]struct {
		freezes   func() oci.Freezes // when the first try fails
		frozenFor time.Duration
		then      error // the answer to further tries
		want      error
		wantTries int
	}{
		"no freeze":             {freezes: never, want: errBroken, wantTries: 1},
		"an earlier freeze":     {freezes: thawedBefore, want: errBroken, wantTries: 1},
		"a freeze that is over": {freezes: thawedNow, wantTries: 2},
		"a freeze that lasts":   {freezes: frozen, frozenFor: 10 * time.Second, wantTries: 2},
		"broken after the thaw": {freezes: frozen, frozenFor: 10 * time.Second, then: errBroken, want: errBroken, wantTries: 2},
		"the watch ends":        {freezes: frozen, frozenFor: time.Hour, want: context.DeadlineExceeded, wantTries: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var freezes oci.Freezes
				tries, thaw := 0, time.Now().Add(c.frozenFor)
				p := New(Config{
					Mask: noMask,
					Dial: func(context.Context, string, uint16) (net.Conn, error) {
						tries++
						if tries == 1 {
							freezes = c.freezes()
							return nil, errBroken
						}
						conn, _ := net.Pipe()
						return conn, c.then
					},
					Freezes: func(string) oci.Freezes {
						if freezes.IsFrozen() && !time.Now().Before(thaw) {
							freezes.Ended = oci.BootTime()
						}
						return freezes
					},
				})

				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				err := p.askThawed(ctx, watch{}, pod.Probe{TCP: 80, Timeout: time.Second})
				if !errors.Is(err, c.want) || tries != c.wantTries {
					t.Errorf("got %v after %d tries; want %v after %d", err, tries, c.want, c.wantTries)
				}
			})
		})
	}
}
