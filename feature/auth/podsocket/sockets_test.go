package podsocket_test

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth/podsocket"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/test/rig"
)

var web = api.Key{Kind: "Pod", Namespace: "shop", Name: "web"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// machine is a real core, and the sockets of its pods.
type machine struct {
	*testing.T
	core    *peer.Driver
	dir     string
	sockets *podsocket.Sockets
	stop    func()
}

func newMachine(t *testing.T) *machine {
	r, err := rig.Open(rig.Config{Dir: t.TempDir(), Machine: 1, Machines: 1, Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	r.Start()
	t.Cleanup(func() { must(t, r.Close()) })

	// The path is too long for the address of a socket.
	m := &machine{T: t, core: r.Driver, dir: filepath.Join(t.TempDir(), strings.Repeat("long", 30))}
	m.start()
	return m
}

func (m *machine) start() {
	sockets := podsocket.New(podsocket.Config{
		Dir: m.dir, Lookup: podsocket.LookupIn(m.core.Query), Changed: m.core.Turned, Logger: slog.New(slog.DiscardHandler),
	})
	ctx, cancel := context.WithCancel(m.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = sockets.Run(ctx) })

	m.sockets, m.stop = sockets, func() {
		cancel()
		running.Wait()
	}
	m.Cleanup(m.stop)
}

func (m *machine) write(edit peer.Edit) {
	m.Helper()
	answer, err := m.core.Write(m.Context(), peer.Write{Author: "user:alice", Edits: []peer.Edit{edit}})
	must(m.T, err)
	if answer.Err != nil {
		m.Fatal(answer.Err)
	}
}

// apply writes a workload with a role. No machine can take its pods.
func (m *machine) apply(key api.Key, role string) {
	m.Helper()
	fields := rig.PodFields()
	fields["spec.require.zone"] = api.Str("nowhere")
	if role != "" {
		fields[pod.FieldAccess] = api.Str(role)
	}
	m.write(peer.Edit{Kind: peer.EditApply, Key: key, Fields: fields})
}

// awaitPods waits until a number of pods exist, and returns them.
func (m *machine) awaitPods(count int) (pods []*lifecycle.Object) {
	for {
		turned := m.core.Turned()
		pods = nil
		must(m.T, m.core.Query(m.Context(), func(c *peer.Core) {
			for _, seen := range c.List("Pod") {
				pods = append(pods, seen.Object)
			}
		}))
		if len(pods) == count {
			return pods
		}
		<-turned
	}
}

// open opens the socket of the only pod, and returns its directory.
func (m *machine) open(role string) string {
	dir, err := m.sockets.Open(m.awaitPods(1)[0].ID, role)
	must(m.T, err)
	return dir
}

// connect returns both ends of a new connection.
func (m *machine) connect(dir string) (client net.Conn, server *podsocket.Conn) {
	m.Helper()
	m.Chdir(dir)
	client, err := net.Dial("unix", podsocket.SocketName)
	must(m.T, err)
	m.Cleanup(func() { client.Close() })

	accepted, err := m.sockets.Accept()
	must(m.T, err)
	return client, accepted.(*podsocket.Conn)
}

// expect checks the role of a connection. An empty one must be refused.
func (m *machine) expect(conn *podsocket.Conn, role string) {
	m.Helper()
	account, err := conn.Account(m.Context())
	if account.Role != role || (role == "") != (err != nil) || (err != nil && api.CodeOf(err) != api.Unauthorized) {
		m.Errorf("got %+v, %v; want the role %q", account, err, role)
	}
}

func awaitEnd(t *testing.T, client net.Conn) {
	t.Helper()
	_, err := io.ReadAll(client)
	must(t, err)
}

func TestALowerRoleAppliesAtOnceAndEndsConnections(t *testing.T) {
	m := newMachine(t)
	m.apply(web, pod.AccessOperator)
	dir := m.open(pod.AccessOperator)
	client, conn := m.connect(dir)
	m.expect(conn, pod.AccessOperator)

	for _, role := range []string{pod.AccessViewer, ""} {
		m.apply(web, role)
		m.expect(conn, role)
		awaitEnd(t, client)

		client, conn = m.connect(dir)
		m.expect(conn, role)
	}
}

func TestOldContainersDoNotInheritAHigherRole(t *testing.T) {
	m := newMachine(t)
	m.apply(web, pod.AccessViewer)
	old := m.open(pod.AccessViewer)

	m.apply(web, pod.AccessClusterAdmin)
	_, conn := m.connect(old)
	m.expect(conn, pod.AccessViewer)
	_, conn = m.connect(m.open(pod.AccessClusterAdmin))
	m.expect(conn, pod.AccessClusterAdmin)
}

func TestADeletedPodLosesItsAccessPermanently(t *testing.T) {
	m := newMachine(t)
	m.apply(web, pod.AccessOperator)
	dir := m.open(pod.AccessOperator)
	client, conn := m.connect(dir)

	m.write(peer.Edit{Kind: peer.EditDelete, Key: web})
	m.expect(conn, "")
	awaitEnd(t, client)

	m.awaitPods(0)
	m.apply(web, pod.AccessOperator)
	m.expect(conn, "")
	_, conn = m.connect(dir)
	m.expect(conn, "")
}

func TestAPodHasNoMoreThanItsParent(t *testing.T) {
	for _, kind := range []string{"Deployment", "Job"} {
		t.Run(kind, func(t *testing.T) {
			m, parent := newMachine(t), api.Key{Kind: kind, Namespace: "shop", Name: "web"}
			m.apply(parent, pod.AccessOperator)
			_, conn := m.connect(m.open(pod.AccessOperator))
			m.expect(conn, pod.AccessOperator)

			m.apply(parent, "")
			m.expect(conn, "")
		})
	}
}

func TestTheNextPeerServesTheSameDirectory(t *testing.T) {
	m := newMachine(t)
	m.apply(web, pod.AccessViewer)
	dir := m.open(pod.AccessViewer)
	before, err := os.Stat(dir)
	must(t, err)

	m.stop()
	m.start()
	m.connect(m.open(pod.AccessOperator)) // it is admitted only after the stored sockets are open

	_, conn := m.connect(dir)
	m.expect(conn, pod.AccessViewer)
	if after, err := os.Stat(dir); err != nil || !os.SameFile(before, after) {
		t.Errorf("containers have another directory mounted: %v", err)
	}
}

func TestOnlyTheMountLeadsToTheSocket(t *testing.T) {
	m := newMachine(t)
	must(t, os.Mkdir(m.dir, 0o755))
	m.apply(web, pod.AccessViewer)
	dir := m.open(pod.AccessViewer)

	for path, want := range map[string]fs.FileMode{m.dir: 0o700, dir: 0o755, filepath.Join(dir, podsocket.SocketName): 0o666} {
		info, err := os.Stat(path)
		must(t, err)
		if info.Mode().Perm() != want {
			t.Errorf("%s has the mode %v, want %v", path, info.Mode(), want)
		}
	}
}

func TestRemoveEndsConnectionsAndDeletesTheFiles(t *testing.T) {
	m := newMachine(t)
	m.apply(web, pod.AccessViewer)
	dir := m.open(pod.AccessViewer)
	client, _ := m.connect(dir)

	for _, notAnID := range []string{"", ".", "..", "a/b"} {
		if m.sockets.Remove(notAnID) == nil {
			t.Errorf("%q was removed", notAnID)
		}
	}

	must(t, m.sockets.Remove(m.awaitPods(1)[0].ID))
	awaitEnd(t, client)
	if _, err := os.Stat(filepath.Dir(dir)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the pod's directory is left: %v", err)
	}
}

func TestAConnectionBeyondTheLimitWaitsForAnother(t *testing.T) {
	m := newMachine(t)
	m.apply(web, pod.AccessViewer)
	dir := m.open(pod.AccessViewer)
	var last *podsocket.Conn
	for range podsocket.MaxOpen {
		_, last = m.connect(dir)
	}

	waiting, err := net.Dial("unix", podsocket.SocketName)
	must(t, err)
	defer waiting.Close()
	must(t, last.Close())

	_, err = m.sockets.Accept()
	must(t, err)
	if open := podsocket.Connections(last); open != podsocket.MaxOpen {
		t.Errorf("%d connections are open", open)
	}
}
