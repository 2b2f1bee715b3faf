package web

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/secrets"
)

// Program is the part of the command line that the dashboard uses.
type Program interface {
	// Run runs a command line without the program's name, and returns its exit code.
	Run(ctx context.Context, args []string, in io.Reader, out io.Writer) int
	// Spec returns an object's spec as YAML, and the change that it is based on.
	Spec(ctx context.Context, key api.Key) (text, base string, err error)
	// Translate returns the edits that an input means. It reads no file or variable of this computer.
	// Specs that name no namespace get the given one.
	Translate(ctx context.Context, in Input, namespace string) (Translation, error)
}

// Config configures a [Server]. All fields but Context are required.
type Config struct {
	Peer    *client.Client
	Program Program
	// Author signs changes in a cluster without users.
	Author string
	// Context is the name by which the user knows the cluster.
	Context string
	// Namespace is where new objects go, unless the user names another.
	Namespace string
}

// Server serves the dashboard to browsers on this computer.
type Server struct {
	cfg   Config
	token string
}

// New returns a server with a new token.
func New(cfg Config) *Server { return &Server{cfg: cfg, token: rand.Text()} }

// Link returns the address that opens the dashboard of a listener, for as long as the server runs.
func (s *Server) Link(l net.Listener) string {
	return "http://" + l.Addr().String() + "/#token=" + s.token
}

// Serve serves a listener on the loopback until the context ends.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	server := &http.Server{Handler: s.handler(ctx), ReadHeaderTimeout: 10 * time.Second, BaseContext: func(net.Listener) context.Context {
		return ctx
	}}
	defer context.AfterFunc(ctx, func() { server.Close() })()

	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// handler returns all routes. Commands run until ctx ends, even if their page is closed.
func (s *Server) handler(ctx context.Context) http.Handler {
	peer, edit := s.cfg.Peer, editor{s.cfg}

	calls := http.NewServeMux()
	calls.Handle("POST /api/session", call(s.session))
	calls.Handle("POST /api/status", call(peer.Status))
	calls.Handle("POST /api/why", call(peer.Why))
	calls.Handle("POST /api/history", call(peer.History))
	calls.Handle("POST /api/reveal", call(s.reveal))
	calls.Handle("POST /api/can", call(peer.Can))
	calls.Handle("POST /api/get", call(peer.Get))
	calls.Handle("POST /api/volumes", call(peer.Volumes))
	calls.Handle("POST /api/backups", call(peer.Backups))
	calls.Handle("POST /api/losses", call(peer.PlanLoss))
	calls.Handle("POST /api/series", call(peer.Series))
	calls.Handle("POST /api/spec", call(edit.spec))
	calls.Handle("POST /api/plan", call(edit.plan))
	calls.Handle("POST /api/apply", call(edit.apply))
	calls.Handle("GET /api/overview", stream(peer.Overview))
	calls.Handle("GET /api/logs", stream(s.logs))
	calls.Handle("GET /api/exec", socket(terminal(peer)))
	calls.Handle("GET /api/run", socket(runCommand(ctx, s.cfg.Program)))

	all := http.NewServeMux()
	all.Handle("/api/", private(s.token, calls))
	all.Handle("/", assets())
	return local(all)
}

// logs opens a stream of lines in batches.
func (s *Server) logs(ctx context.Context, req *apiv1.LogsRequest) (*connect.ServerStreamForClient[apiv1.LogLine], error) {
	return s.cfg.Peer.Logs(rpc.WithLogBatches(ctx), req)
}

// reveal returns the differences of an object with the values of its secrets.
func (s *Server) reveal(ctx context.Context, in *apiv1.ObjectPlan) (*apiv1.ObjectPlan, error) {
	r := secrets.Revealer{Peer: s.cfg.Peer, Author: s.cfg.Author}
	diff, err := r.Diff(ctx, client.KeyOf(in.GetKey()), in.GetDiff())
	return &apiv1.ObjectPlan{Diff: diff}, err
}

// session tells a page who the user is.
type session struct {
	User      string `json:"user"`
	Context   string `json:"context"`
	Namespace string `json:"namespace"`
}

func (s *Server) session(ctx context.Context, _ *struct{}) (session, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()

	out := session{User: s.cfg.Author, Context: s.cfg.Context, Namespace: s.cfg.Namespace}
	users, _ := s.cfg.Peer.Users(ctx, &apiv1.UsersRequest{}) // the overview reports a peer that does not answer
	for _, u := range users.GetUsers() {
		if u.GetSelf() {
			out.User = u.GetName()
		}
	}
	return out, nil
}
