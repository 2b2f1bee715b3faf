//go:build system

package cli

import (
	"context"
	"crypto/rand"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/local"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/daemon/placed"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/vault"
	"starling.dev/starling/test/rig"
)

// realPeer is a cluster of one machine, with a real core, server, vault, store of volumes and restic. Its containers run no programs.
type realPeer struct {
	t       *testing.T
	rig     *rig.Rig
	volumes *volumes.Store
	vault   *vault.Follower
	// ahead is how far the vault's clock is ahead.
	ahead atomic.Int64
	// admin and operator are the sockets of two users.
	admin, operator string
}

// noPrograms is the runtime, the network and the other members of a realPeer.
type noPrograms struct {
	server.Runtime
	server.Network
	server.Members
}

func (noPrograms) List(context.Context) ([]imagestore.Image, error)   { return nil, nil }
func (noPrograms) Findings(context.Context) ([]*apiv1.Finding, error) { return nil, nil }

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newRealPeer starts a peer, and notes the operator's successful calls.
func newRealPeer(t *testing.T, succeeded *sync.Map) *realPeer {
	p, log := &realPeer{t: t}, slog.New(slog.DiscardHandler)
	p.volumes = &volumes.Store{
		Dir: t.TempDir(), Known: p.known, Secret: p.values, Log: log, Pause: func(context.Context, string, bool) error { return nil },
		Again: func(ctx context.Context, key api.Key, step string) {
			p.rig.Driver.Post(ctx, engine.Again{Key: key, Step: step})
		},
	}
	t.Cleanup(func() { noError(t, volumes.Unmount(p.volumes.Dir)) })
	secrets, err := vault.Open(t.TempDir(), rig.KeyOf("m1"))
	noError(t, err)
	p.rig, err = rig.Open(rig.Config{Dir: t.TempDir(), Machine: 1, Machines: 1, Logger: log, Volumes: p.volumes})
	noError(t, err)
	p.vault = &vault.Follower{
		Vault: secrets, Core: p.rig.Driver, Log: log, Fetched: func() {},
		Ask: func(context.Context, api.Key, []string) iter.Seq[[]byte] { return func(func([]byte) bool) {} },
		Now: func() time.Time { return time.Now().Add(time.Duration(p.ahead.Load())) },
	}
	p.rig.Start()
	p.rig.Go(p.vault.Run)
	t.Cleanup(func() { noError(t, p.rig.Close()) })

	s, err := server.New(server.Config{
		Driver: p.rig.Driver, Runtime: noPrograms{}, Network: noPrograms{}, Members: noPrograms{}, Key: rig.KeyOf("m1"), Logger: log,
		Vault: p.vault, Volumes: p.volumes, Addresses: func(context.Context) ([]string, error) { return nil, nil }, PlanUpdate: newImage,
	})
	noError(t, err)
	p.admin = serveAs(t, s, identity.AdminRole, &sync.Map{})
	p.operator = serveAs(t, s, "operator", succeeded)
	noError(t, p.rig.AtRest(t.Context()))
	return p
}

func (p *realPeer) known(ctx context.Context, key api.Key) (k volumes.Known) {
	_ = p.rig.Driver.Query(ctx, func(c *peer.Core) { k = placed.KnownVolume(c, key) }) // after an error, nothing is known
	return k
}

// values returns the current values of a secret.
func (p *realPeer) values(ctx context.Context, key api.Key) (map[string]string, error) {
	refs, err := p.vault.Refs(ctx, key)
	values := map[string]string{}
	for name, ref := range refs.Current {
		if item, held := p.vault.Get(key, ref); held {
			values[name] = item.Value()
		}
	}
	return values, err
}

// newImage plays a registry that always has a new image for the deployment db.
func newImage(_ context.Context, key api.Key, _ ...string) (projects.Change, error) {
	image := api.Fields{"spec.containers.app.image": api.Str("app:" + strings.ToLower(rand.Text()))}
	db := api.Key{Kind: "Deployment", Namespace: key.Namespace, Name: "db"}
	return projects.Change{Edits: []peer.Edit{{Kind: peer.EditPatch, Key: db, Fields: image}}}, nil
}

// runAt runs a command line as the user of a socket, without a terminal.
func runAt(ctx context.Context, socket, input string, args []string) outcome {
	var out, errs buffer
	term := &terminal.Terminal{In: strings.NewReader(input), Out: &out, Errs: &errs, Clock: terminal.Clock{Now: time.Now}}
	c := command.NewParts(command.Build{}, term, func(string) string { return "" }, local.ThisComputer())
	code := runLine(ctx, c, append([]string{"--socket", socket}, args...))
	return outcome{code, out.String(), errs.String()}
}

// serveAs returns a socket whose callers have a role in the whole cluster. It notes the names of their successful unary calls.
func serveAs(t *testing.T, service apiv1connect.StarlingHandler, role string, succeeded *sync.Map) (socket string) {
	user := identity.User{Name: role, Roles: []identity.Role{{Name: role}}}
	gate := auth.Gate{
		Identify: func(context.Context) (auth.Caller, error) {
			return auth.Caller{Kind: auth.User, User: user, Users: &identity.Users{}}, nil
		},
		Refuse: rpc.Error, Journal: auth.NewJournal(slog.New(slog.DiscardHandler), time.Now),
	}
	note := connect.UnaryInterceptorFunc(func(next connect.UnaryFunc) connect.UnaryFunc {
		return func(ctx context.Context, req connect.AnyRequest) (connect.AnyResponse, error) {
			res, err := next(ctx, req)
			if err == nil {
				succeeded.Store(path.Base(req.Spec().Procedure), true)
			}
			return res, err
		}
	})
	mux := http.NewServeMux()
	mux.Handle(apiv1connect.NewStarlingHandler(service, connect.WithInterceptors(gate, note)))

	socket = filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	noError(t, err)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(t.Context(), listener, mux) })
	t.Cleanup(serving.Wait)
	return socket
}
