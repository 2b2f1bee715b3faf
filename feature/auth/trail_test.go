package auth

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/identity"
)

// admitted returns the context that the gate gives to a call.
func admitted(caller Caller) (got context.Context) {
	gate := Gate{Identify: func(context.Context) (Caller, error) { return caller, nil }, Refuse: rpc.Error}
	top := func(ctx context.Context, _ *connect.Request[apiv1.TopRequest]) (*connect.Response[apiv1.TopResponse], error) {
		got = ctx
		return connect.NewResponse(&apiv1.TopResponse{}), nil
	}

	req := httptest.NewRequest(http.MethodPost, apiv1connect.StarlingTopProcedure, strings.NewReader("{}"))
	req.Header.Set("Content-Type", "application/json")
	connect.NewUnaryHandler(req.URL.Path, top, connect.WithInterceptors(gate)).ServeHTTP(httptest.NewRecorder(), req)
	return got
}

func userFrom(name, address string) context.Context {
	user := identity.User{Name: name, Roles: []identity.Role{{Name: identity.AdminRole}}}
	return admitted(Caller{Kind: User, User: user, From: address})
}

// testTrail is a trail with a clock and a disk that a test controls.
type testTrail struct {
	*Trail
	clock   time.Time
	full    bool
	written int
	journal strings.Builder
}

func newTestTrail() *testTrail {
	t := &testTrail{}
	t.Trail = &Trail{
		machine: func() (string, bool) { return "m1", true }, now: func() time.Time { return t.clock },
		log: slog.New(slog.NewTextHandler(&t.journal, nil)), recorded: map[repetition]time.Time{},
		write: func(context.Context, peer.Write) (peer.Answer, error) {
			if t.full {
				return peer.Answer{Err: api.Errorf(api.DiskFull, "the disk is full")}, nil
			}
			t.written++
			return peer.Answer{}, nil
		},
	}
	return t
}

func TestOnlyRootActsWithoutARecord(t *testing.T) {
	trail, exec := newTestTrail(), audit.Record{Action: "exec"}
	trail.full = true

	if err := trail.Before(admitted(Caller{Kind: Person}), exec); err != nil {
		t.Errorf("root is refused: %v", err)
	}
	if !strings.Contains(trail.journal.String(), "exec") {
		t.Errorf("the journal lacks root's action: %q", trail.journal.String())
	}
	for range 2 { // the failed record must not stand for the second try
		if err := trail.BeforeFrequent(userFrom("bob", "192.0.2.1:1"), exec); api.CodeOf(err) != api.DiskFull {
			t.Errorf("a user gets %v", err)
		}
	}
}

func TestConnectionsOfOneForwardShareARecord(t *testing.T) {
	trail := newTestTrail()
	for _, tt := range []struct {
		name   string
		caller context.Context
		port   string
		later  time.Duration
		want   int
	}{
		{"the first", userFrom("bob", "192.0.2.1:1"), "80", 0, 1},
		{"another connection", userFrom("bob", "192.0.2.1:2"), "80", repeatAfter / 2, 0},
		{"another host", userFrom("bob", "192.0.2.2:1"), "80", 0, 1},
		{"another user", userFrom("eve", "192.0.2.1:1"), "80", 0, 1},
		{"another port", userFrom("bob", "192.0.2.1:1"), "81", 0, 1},
		{"passed on by a machine", admitted(Caller{Kind: Manager}), "82", 0, 0},
		{"much later", userFrom("bob", "192.0.2.1:1"), "80", repeatAfter / 2, 1},
	} {
		trail.written, trail.clock = 0, trail.clock.Add(tt.later)
		if err := trail.BeforeFrequent(tt.caller, audit.Record{Action: "forward", Detail: tt.port}); err != nil || trail.written != tt.want {
			t.Errorf("%s: %d records, want %d; %v", tt.name, trail.written, tt.want, err)
		}
	}
}

func TestNoPartOfACommandLineReachesTheTrail(t *testing.T) {
	for first, want := range map[string]string{
		"/bin/psql": "/bin/psql", "PGPASSWORD=hunter2 psql": "PGPASSWORD...", "mysql -phunter2": "mysql...",
	} {
		if got := ProgramOf([]string{first, "hunter2"}); got != want {
			t.Errorf("%q is recorded as %q", first, got)
		}
	}
}
