//go:build system

package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/cgi"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/websocket"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/reflection"
	"google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/status"
)

const clientsSite = `kind: Service
name: tools
spec: {select: {app: tools}, ports: {app: {port: 9000}, grpc: {port: 9001}}}
---
kind: Site
name: tools
spec:
  hosts: [example.com]
  to: tools:grpc
  protocol: http2
  tls: {secret: tools}
  routes:
    web: {path: /web, to: "tools:app", protocol: http1, compress: true}
`

// visitor reaches the site of TestSiteWithRealClients.
type visitor struct {
	outsider
	trust *tls.Config
}

func (v visitor) dial(ctx context.Context, _ string) (net.Conn, error) {
	return v.client(443).Transport.(*http.Transport).DialContext(ctx, "tcp", "")
}

// git, gRPC and a WebSocket work through a site with TLS, each with a real client and a real server.
func TestSiteWithRealClients(t *testing.T) {
	c := need(t)
	c.remove(t, "site/tools", "service/tools", "pod/tools", "secret/tools")
	certificate, trust := exampleCertificate(t)
	c.setSecret(t, "tools", "pem", certificate)
	c.apply(t, 1, "alice", join(appPod("tools", "tools"), clientsSite))

	pod, web := c.awaitReady(t, 1, "tools"), http.NewServeMux()
	web.HandleFunc("/web/ready", func(http.ResponseWriter, *http.Request) {})
	pod.serveApp(t, web)

	v := visitor{c.outsider(t), trust}
	client := v.client(443)
	client.Transport.(*http.Transport).TLSClientConfig = trust
	until(t, "the site answers", func() bool {
		_, err := get(client, "https://example.com/web/ready")
		return err == nil
	})

	t.Run("git", func(t *testing.T) { v.pushesAndClones(t, web, certificate) })
	t.Run("gRPC", func(t *testing.T) { v.callsGRPC(t, pod.listen(t, 9001)) })
	t.Run("WebSocket", func(t *testing.T) { v.chats(t, web) })
}

// pushesAndClones pushes more than git buffers, so that the request has no length.
func (v visitor) pushesAndClones(t *testing.T, web *http.ServeMux, certificate string) {
	dir := t.TempDir()
	check(t, os.WriteFile(dir+"/trusted.pem", []byte(certificate), 0o600))
	git := func(args ...string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		cmd := exec.CommandContext(ctx, "git", append([]string{
			"-c", "user.name=Ada", "-c", "user.email=ada@example.com", "-c", "http.sslCAInfo=" + dir + "/trusted.pem",
			"-c", "http.curloptResolve=example.com:443:" + v.door.String(),
		}, args...)...)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"}
		cmd.WaitDelay = patience // its children may keep the output open

		var out []byte
		if err := v.within(func() (err error) { out, err = cmd.CombinedOutput(); return err }); err != nil {
			t.Fatalf("git %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}

	program, err := exec.LookPath("git")
	check(t, err)
	backend := &cgi.Handler{
		Path: program, Args: []string{"http-backend"}, Root: "/web/git",
		Env: []string{"GIT_PROJECT_ROOT=" + dir, "GIT_HTTP_EXPORT_ALL=1", "REMOTE_USER=ada"},
	}
	var chunked atomic.Int32
	web.HandleFunc("/web/git/", func(w http.ResponseWriter, r *http.Request) {
		if len(r.TransferEncoding) > 0 {
			chunked.Add(1)
			r.TransferEncoding = nil // the package refuses chunks, but git reads to the end of its input
		}
		backend.ServeHTTP(w, r)
	})

	const url = "https://example.com/web/git/shop.git"
	content := make([]byte, 2<<20)
	rand.Read(content)
	git("init", "--bare", "--initial-branch", "main", "shop.git")
	git("init", "--initial-branch", "main", "source")
	check(t, os.WriteFile(dir+"/source/file", content, 0o600))

	git("-C", "source", "add", "file")
	git("-C", "source", "commit", "--message", "Add a file")
	git("-C", "source", "-c", "http.version=HTTP/1.1", "push", url, "main") // only this has chunks, and libcurl 7.88 may hang with HTTP/2
	git("clone", url, "copy")

	if got, err := os.ReadFile(filepath.Join(dir, "copy", "file")); !bytes.Equal(got, content) {
		t.Errorf("the clone has other content: %v", err)
	}
	if chunked.Load() == 0 {
		t.Error("the push did not arrive in chunks")
	}
}

func (v visitor) callsGRPC(t *testing.T, l net.Listener) {
	server, states := grpc.NewServer(), health.NewServer()
	grpc_health_v1.RegisterHealthServer(server, states)
	reflection.Register(server)
	go server.Serve(l)
	defer server.Stop()

	conn, err := grpc.NewClient("passthrough:///example.com",
		grpc.WithContextDialer(v.dial), grpc.WithTransportCredentials(credentials.NewTLS(v.trust)))
	check(t, err)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()

	const serving, stopped = grpc_health_v1.HealthCheckResponse_SERVING, grpc_health_v1.HealthCheckResponse_NOT_SERVING
	client := grpc_health_v1.NewHealthClient(conn)
	if got, err := client.Check(ctx, &grpc_health_v1.HealthCheckRequest{}); got.GetStatus() != serving {
		t.Errorf("a unary call: %v, %v", got, err)
	}
	_, err = client.Check(ctx, &grpc_health_v1.HealthCheckRequest{Service: "nosuch"})
	if s := status.Convert(err); s.Code() != codes.NotFound || s.Message() != "unknown service" {
		t.Errorf("a call that fails: %v", err)
	}

	// The second message is sent only after the first has arrived.
	watch, err := client.Watch(ctx, &grpc_health_v1.HealthCheckRequest{})
	check(t, err)
	for _, want := range []grpc_health_v1.HealthCheckResponse_ServingStatus{serving, stopped} {
		if got, err := watch.Recv(); got.GetStatus() != want {
			t.Fatalf("a stream from the server: got %v, %v, want %v", got, err, want)
		}
		states.Shutdown()
	}

	streamsBothWays(ctx, t, conn)
}

func streamsBothWays(ctx context.Context, t *testing.T, conn *grpc.ClientConn) {
	stream, err := grpc_reflection_v1.NewServerReflectionClient(conn).ServerReflectionInfo(ctx)
	check(t, err)
	list := &grpc_reflection_v1.ServerReflectionRequest_ListServices{}
	for _, host := range []string{"one", strings.Repeat("two", 100_000), "three"} {
		check(t, stream.Send(&grpc_reflection_v1.ServerReflectionRequest{Host: host, MessageRequest: list}))
		if got, err := stream.Recv(); got.GetValidHost() != host {
			t.Fatalf("a stream in both directions: sent %d bytes, got %d, %v", len(host), len(got.GetValidHost()), err)
		}
	}

	check(t, stream.CloseSend())
	if _, err := stream.Recv(); !errors.Is(err, io.EOF) {
		t.Errorf("the stream ends with %v", err)
	}
}

func (v visitor) chats(t *testing.T, web *http.ServeMux) {
	left := make(chan struct{})
	web.Handle("/web/chat", websocket.Handler(func(conn *websocket.Conn) {
		defer close(left)
		for text := ""; websocket.Message.Receive(conn, &text) == nil; {
			_ = websocket.Message.Send(conn, strings.ToUpper(text)) // the client checks it
		}
	}))

	config, err := websocket.NewConfig("wss://example.com/web/chat", "https://example.com")
	check(t, err)
	config.Header.Set("Accept-Encoding", "gzip")
	tcp, err := v.dial(t.Context(), "")
	check(t, err)
	defer tcp.Close()
	check(t, tcp.SetDeadline(time.Now().Add(patience)))
	conn, err := websocket.NewClient(config, tls.Client(tcp, v.trust))
	check(t, err)

	for _, text := range []string{"hello", strings.Repeat("long ", 200_000), "bye"} {
		var got string
		check(t, websocket.Message.Send(conn, text))
		if err := websocket.Message.Receive(conn, &got); got != strings.ToUpper(text) {
			t.Fatalf("sent %d bytes, got %d, %v", len(text), len(got), err)
		}
	}

	check(t, tcp.Close())
	select {
	case <-left:
	case <-time.After(patience):
		t.Error("the pod does not learn that the visitor has left")
	}
}
