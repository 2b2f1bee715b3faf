package web

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// Program is the part of the command line that the dashboard uses.
type Program interface {
	// Run runs a command line without the program's name, and returns its exit code.
	Run(ctx context.Context, args []string, in io.Reader, out io.Writer) int
	// Spec returns an object's spec as YAML, and the change that it is based on.
	Spec(ctx context.Context, key api.Key) (text, base string, err error)
	// Parse returns the edits that apply the specs in a text. locate adds the places in the text to an error of the peer.
	Parse(ctx context.Context, text string) (edits []*apiv1.Edit, locate func(error) error, err error)
}

// Config configures a [Server]. All fields but Context are required.
type Config struct {
	Peer    *client.Client
	Program Program
	// Author signs changes in a cluster without users.
	Author string
	// Context is the name by which the user knows the cluster.
	Context string
}

// Server serves the dashboard to browsers on this computer.
type Server struct {
	cfg   Config
	guard *guard
}

// New returns a server with a new token.
func New(cfg Config) *Server { return &Server{cfg: cfg, guard: newGuard()} }

// Link returns the address that opens the dashboard of a listener, for as long as the server runs.
func (s *Server) Link(l net.Listener) string {
	return "http://" + l.Addr().String() + "/#token=" + s.guard.token
}

// SingleUseLink is like Link, but works once. It is for a browser's command line, which other users of the computer can read.
func (s *Server) SingleUseLink(l net.Listener) string {
	return "http://" + l.Addr().String() + "/#token=" + s.guard.newTicket()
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

	private := http.NewServeMux()
	private.Handle("POST /api/session", call(s.session))
	private.Handle("POST /api/status", call(peer.Status))
	private.Handle("POST /api/why", call(peer.Why))
	private.Handle("POST /api/history", call(peer.History))
	private.Handle("POST /api/get", call(peer.Get))
	private.Handle("POST /api/volumes", call(peer.Volumes))
	private.Handle("POST /api/backups", call(peer.Backups))
	private.Handle("POST /api/series", call(peer.Series))
	private.Handle("POST /api/spec", call(edit.spec))
	private.Handle("POST /api/plan", call(edit.plan))
	private.Handle("POST /api/apply", call(edit.apply))
	private.Handle("GET /api/overview", stream(peer.Overview))
	private.Handle("GET /api/logs", stream(peer.Logs))
	private.Handle("GET /api/exec", socket(terminal(peer)))
	private.Handle("GET /api/run", socket(runCommand(ctx, s.cfg.Program)))

	all := http.NewServeMux()
	all.Handle("/api/", s.guard.private(private))
	all.Handle("/", assets())
	return local(all)
}

// session tells a page who the user is, and which token to use from now on.
type session struct {
	Token   string `json:"token"`
	User    string `json:"user"`
	Context string `json:"context"`
}

func (s *Server) session(ctx context.Context, _ *struct{}) (session, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()

	out := session{Token: s.guard.token, User: s.cfg.Author, Context: s.cfg.Context}
	users, _ := s.cfg.Peer.Users(ctx, &apiv1.UsersRequest{}) // the overview reports a peer that does not answer
	for _, u := range users.GetUsers() {
		if u.GetSelf() {
			out.User = u.GetName()
		}
	}
	return out, nil
}
