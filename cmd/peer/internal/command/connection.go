package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os/user"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/remote"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/feature/auth/login"
)

// Connection chooses the peer that commands talk to, and the author of their changes. It holds the global flags.
type Connection struct {
	env  func(string) string
	term *terminal.Terminal // is told about hosts that don't answer

	socket, Lab, On, author string
	// inherited is the author of the command that has started this one, or "".
	inherited string

	client *client.Client // nil until a command needs it
}

// AddFlags adds the global flags.
func (c *Connection) AddFlags(root *cobra.Command) {
	f := root.PersistentFlags()
	f.StringVar(&c.socket, "socket", "", "the peer's socket (default "+client.DefaultSocket+", or $"+client.SocketEnv+")")
	f.StringVar(&c.Lab, "lab", "", "connect to machine `N` of the lab on this computer, or to NAME/N of another lab")
	f.StringVar(&c.On, "on", "", "connect to ssh://USER@HOST, or to the context of this `NAME` (default: the current context)")
	f.StringVar(&c.author, "author", "", "the author of changes in a cluster without users (default: your name on this computer)")
}

// SocketPath returns the socket of the peer that the flags name. It fails if they contradict each other.
func (c *Connection) SocketPath() (string, error) {
	if c.On != "" && c.socket+c.Lab != "" {
		return "", errors.New("--on and --socket or --lab name two peers; give one of them")
	}
	return client.Selection{Socket: c.socket, Lab: c.Lab, Env: c.env(client.SocketEnv)}.Path()
}

// OnEnv is the environment variable for --on.
const OnEnv = "PEER_ON"

// TokenEnv is the environment variable for a token. It takes precedence over the current context.
const TokenEnv = "PEER_TOKEN"

// Context returns the context that commands use, and its name. The name is empty if a socket was chosen instead.
func (c *Connection) Context() (name string, on remote.Context, err error) {
	if c.On+c.socket+c.Lab == "" && c.env(client.SocketEnv) != "" && c.env(TokenEnv) != "" {
		return "", on, fmt.Errorf("$%s and $%s name two peers; unset one of them", client.SocketEnv, TokenEnv)
	}
	if c.On == "" && c.socket+c.Lab+c.env(client.SocketEnv) != "" {
		return "", on, nil
	}
	if token := c.env(TokenEnv); token != "" && c.On+c.env(OnEnv) == "" {
		return "$" + TokenEnv, remote.Context{Login: token}, nil
	}
	all, err := remote.Load(c.env)
	if err != nil {
		return "", on, err
	}
	name = cmp.Or(c.On, c.env(OnEnv), all.Current)
	on, err = all.Find(name)
	return name, on, err
}

// Peer returns the client of the peer that the flags name. The root command has checked them.
func (c *Connection) Peer() *client.Client {
	if c.client != nil {
		return c.client
	}
	_, on, err := c.Context()
	switch {
	case on.Login != "":
		c.client = client.NewRemote(c.dialAsUser)
	case err != nil:
		c.client = client.NewRemote(func(context.Context) (net.Conn, error) { return nil, &client.NoPeerError{Err: err} })
	case len(on.Hosts) > 0:
		c.client = on.Client(func(err error) { c.term.Say("%v", err) })
	default:
		path, _ := c.SocketPath()
		c.client = client.New(path)
	}

	if terminal.IsTerminal(c.term.RawErrs) {
		c.client.OnTerminal()
	}
	return c.client
}

// Credential returns the login or the token that commands use, or nil.
func (c *Connection) Credential() (*login.Credential, error) {
	name, on, err := c.Context()
	if on.Login == "" {
		return nil, err
	}
	credential, err := login.Parse(on.Login)
	if err != nil {
		return nil, api.Errorf(api.TokenInvalid, "%s: %w", name, err)
	}
	if credential.Seed == nil {
		return nil, api.Errorf(api.TokenInvalid, "%s holds an invitation, not a token or the recovery key; "+
			"unset it, and run `peer login INVITATION`", name)
	}
	credential.Keep = func(pinned login.Credential) { c.replaceLogin(name, on.Login, pinned.String()) }
	return &credential, nil
}

// defaultNamespaces returns the default namespaces of the context and of the token. Each may be "". A command that another one
// has started has none, since no person has typed its names.
func (c *Connection) defaultNamespaces() (ofContext, ofToken string) {
	if c.inherited != "" {
		return "", ""
	}
	_, on, _ := c.Context()           // the first call to the peer reports the error
	token, _ := login.Parse(on.Login) // likewise; a context over SSH has none
	return on.Namespace, token.Namespace
}

// replaceLogin changes the stored login of a context, unless another command has done so. A token in the environment stays as it is.
func (c *Connection) replaceLogin(name, old, text string) {
	all, err := remote.Load(c.env)
	if err != nil || all.Named[name].Login != old {
		return
	}

	on := all.Named[name]
	on.Login = text
	all.Named[name] = on
	if err := all.Save(); err != nil {
		c.term.Say("The context %s can't record that a manager was removed or demoted: %v", name, err)
	}
}

func (c *Connection) dialAsUser(ctx context.Context) (conn net.Conn, err error) {
	credential, err := c.Credential()
	switch {
	case c.author != "":
		err = errors.New("--author: the author of your changes is the user that you are logged in as; leave it out")
	case credential != nil:
		conn, err = credential.Dial(ctx)
	}
	if conn == nil {
		return nil, &client.NoPeerError{Err: cmp.Or(err, errors.New("the login was removed; run `peer login HOST`"))}
	}
	return conn, nil
}

// Author returns the author of a change. People use sudo to work as root, so the name of the user who called
// sudo is recorded.
func (c *Connection) Author() string {
	if name := cmp.Or(c.author, c.inherited); name != "" {
		return name
	}
	if name := c.env("SUDO_USER"); name != "" {
		return name
	}
	if u, err := user.Current(); err == nil {
		if _, name, ok := strings.Cut(u.Username, `\`); ok && runtime.GOOS == "windows" { // DOMAIN\USER
			return name
		}
		return u.Username
	}
	return "root"
}

// GetOne returns the current state of one object.
func (c *Connection) GetOne(ctx context.Context, key *apiv1.Key) (*apiv1.Object, error) {
	got, err := c.Peer().Get(ctx, &apiv1.GetRequest{Kind: key.GetKind(), Namespace: key.GetNamespace(), Name: key.GetName()})
	if err != nil {
		return nil, err
	}
	if len(got.GetObjects()) != 1 {
		return nil, api.Errorf(api.NotFound, "%s does not exist; list the existing objects with `peer get`", client.KeyOf(key))
	}
	return got.GetObjects()[0], nil
}
