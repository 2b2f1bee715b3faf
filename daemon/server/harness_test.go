package server_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/daemon/placed"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/vault"
	"starling.dev/starling/test/rig"
)

// machine is a cluster of one peer, with a real core, vault and store of volumes. Its containers run no programs.
type machine struct {
	t       *testing.T
	rig     *rig.Rig
	server  *server.Server
	volumes *volumes.Store
	vault   *vault.Follower
	admin   user
	// vaultDir is the directory that the vault was opened in.
	vaultDir string
	// onPause is called while a snapshot is taken, if it is set.
	onPause func()
}

// noContainers is the runtime, the network and the other members of a machine.
type noContainers struct {
	server.Runtime
	server.Network
	server.Members
}

func (noContainers) List(context.Context) ([]imagestore.Image, error)   { return nil, nil }
func (noContainers) Findings(context.Context) ([]*apiv1.Finding, error) { return nil, nil }

func newMachine(t *testing.T) *machine {
	t.Helper()
	m, log := &machine{t: t}, slog.New(slog.DiscardHandler)
	m.volumes = &volumes.Store{Dir: t.TempDir(), Known: m.known, Pause: m.pause, Log: log}
	m.vaultDir = t.TempDir()
	secrets, err := vault.Open(m.vaultDir, rig.KeyOf("m1"))
	must(t, err)

	m.rig, err = rig.Open(rig.Config{Dir: t.TempDir(), Machine: 1, Machines: 1, Logger: log, Volumes: m.volumes})
	must(t, err)
	m.rig.Start()
	t.Cleanup(func() { must(t, m.rig.Close()) })

	m.vault = &vault.Follower{Vault: secrets, Core: m.rig.Driver, Log: log}
	m.server, err = server.New(server.Config{
		Driver: m.rig.Driver, Runtime: noContainers{}, Network: noContainers{}, Members: noContainers{}, Key: rig.KeyOf("m1"),
		Vault: m.vault, Volumes: m.volumes,
		Addresses: func(context.Context) ([]string, error) { return nil, nil }, Logger: log,
	})
	must(t, err)
	m.admin = m.user("alice", identity.Role{Name: identity.AdminRole})
	m.rest()
	return m
}

func (m *machine) known(ctx context.Context, key api.Key) (k volumes.Known) {
	_ = m.rig.Driver.Query(ctx, func(c *peer.Core) { k = placed.KnownVolume(c, key) }) // after an error, nothing is known
	return k
}

func (m *machine) pause(_ context.Context, _ string, paused bool) error {
	if paused && m.onPause != nil {
		m.onPause()
	}
	return nil
}

// rest waits until all steps have run.
func (m *machine) rest() { must(m.t, m.rig.AtRest(m.t.Context())) }

// snapshots returns the names of all snapshots on the disk.
func (m *machine) snapshots() (names []string) {
	for _, item := range m.volumes.List(m.t.Context(), nil) {
		if item.Role == record.Snapshot {
			names = append(names, item.Name)
		}
	}
	return names
}

// user calls a machine through the gate.
type user struct {
	apiv1connect.StarlingClient
	m *machine
}

func (m *machine) user(name string, roles ...identity.Role) user {
	return m.as(identity.User{Name: name, Roles: roles})
}

func (m *machine) as(who identity.User) user {
	return m.calledBy(auth.Caller{Kind: auth.User, User: who, Users: &identity.Users{}})
}

func (m *machine) calledBy(caller auth.Caller) user {
	gate := auth.Gate{
		Identify: func(context.Context) (auth.Caller, error) { return caller, nil },
		Refuse:   func(err error) error { return connect.NewError(connect.CodePermissionDenied, err) },
		Journal:  auth.NewJournal(slog.New(slog.DiscardHandler), time.Now),
	}
	mux := http.NewServeMux()
	mux.Handle(apiv1connect.NewStarlingHandler(m.server, connect.WithInterceptors(gate)))
	host := httptest.NewUnstartedServer(mux)
	host.EnableHTTP2 = true // for streams in both directions
	host.StartTLS()
	m.t.Cleanup(host.Close)
	return user{apiv1connect.NewStarlingClient(host.Client(), host.URL), m}
}

// operator returns bob, who is an operator of one namespace.
func (m *machine) operator(namespace string) user {
	return m.user("bob", identity.Role{Name: "operator", Namespace: namespace})
}

// request returns the request that applies some YAML documents.
func (m *machine) request(documents ...string) *apiv1.ApplyRequest {
	m.t.Helper()
	specs, err := kinds.Catalog().ParseYAML("test", []byte(strings.Join(documents, "\n---\n")))
	must(m.t, err)

	req := &apiv1.ApplyRequest{}
	for _, s := range specs {
		req.Edits = append(req.Edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: keyTo(s.Key), Fields: s.Fields})
	}
	return req
}

func (m *machine) requestWithSnapshots(documents ...string) *apiv1.ApplyRequest {
	req := m.request(documents...)
	req.Snapshot = true
	return req
}

// write sends a request that has to succeed, and waits for its effects.
func (u user) write(req *apiv1.ApplyRequest) *apiv1.ApplyResponse {
	u.m.t.Helper()
	out, err := u.Apply(u.m.t.Context(), req)
	must(u.m.t, err)
	u.m.rest()
	return out
}

func (u user) apply(documents ...string) {
	u.m.t.Helper()
	u.write(u.m.request(documents...))
}

// mayNot checks that both Plan and Apply refuse a request, for a reason.
func (u user) mayNot(req *apiv1.ApplyRequest, reason string) {
	u.m.t.Helper()
	_, err := u.Plan(u.m.t.Context(), req)
	denied(u.m.t, "plan", err, reason)
	_, err = u.Apply(u.m.t.Context(), req)
	denied(u.m.t, "apply", err, reason)
}

func denied(t *testing.T, call string, err error, reason string) {
	t.Helper()
	if connect.CodeOf(err) != connect.CodePermissionDenied || !strings.Contains(err.Error(), reason) {
		t.Errorf("%s: got %v, want a refusal with %q", call, err, reason)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func keyTo(k api.Key) *apiv1.Key {
	return &apiv1.Key{Kind: k.Kind, Namespace: k.Namespace, Name: k.Name}
}

// object returns a document. id is written as in "Pod shop/web".
func object(id, spec string) string {
	kind, path, _ := strings.Cut(id, " ")
	namespace, name, _ := strings.Cut(path, "/")
	return fmt.Sprintf("{kind: %s, namespace: %s, name: %s, spec: {%s}}", kind, namespace, name, spec)
}

// workload is like object, with one container. more has the other fields of the spec.
func workload(id, container string, more ...string) string {
	return object(id, strings.Join(append(more, "containers: {app: {image: 'app:1', "+container+"}}"), ", "))
}
