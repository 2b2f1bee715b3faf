package login

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

const (
	// greetWithin bounds the exchange of the two messages.
	greetWithin = 15 * time.Second
	// maxOpen bounds the connections of one user to one machine.
	maxOpen = 256
	// recheckEvery is how often an open connection is compared with its user. Each call is checked anyway; this ends streams.
	recheckEvery = time.Second
)

// DoorConfig configures a [Door]. All fields but Uses are required, and are called concurrently.
type DoorConfig struct {
	// Self is this machine. The door admits nobody unless it is a manager.
	Self crdt.MachineID
	// Trust returns the current state of the authorisation log.
	Trust func() *identity.Snapshot
	// Proof returns the whole log, and where the machines are. It fails if this machine can't serve anybody.
	Proof func(context.Context) (Proof, error)
	Now   func() time.Time
	// Refused is told about each client that was turned away.
	Refused func(from string, err error)
	// Uses is told about each login.
	Uses *TokenUses
}

// Proof shows a client that a machine belongs to a cluster.
type Proof struct {
	Genesis   identity.Genesis
	Records   [][]byte
	Addresses []string
}

// Door admits users. It is the listener of their connections, each a [*Conn]. Their handler needs [WithSwitch].
type Door struct {
	cfg      DoorConfig
	admitted chan *Conn // unbuffered: each connection has a goroutine that waits
	closed   chan struct{}
	close    func()

	mu   sync.Mutex
	open map[string]int // the number of connections, by user
}

// NewDoor returns a door.
func NewDoor(cfg DoorConfig) *Door {
	d := &Door{cfg: cfg, admitted: make(chan *Conn), closed: make(chan struct{}), open: map[string]int{}}
	d.close = sync.OnceFunc(func() { close(d.closed) })
	return d
}

// Conn is the connection of an admitted user. It hides TLS, so that an HTTP server expects HTTP/2 on it without negotiation.
type Conn struct {
	net.Conn
	door    *Door
	visitor visitor
	ended   context.CancelFunc
	// switched means that the connection was delivered again for HTTP/2.
	switched bool
}

// Close closes the connection.
func (c *Conn) Close() error {
	c.ended()
	return c.Conn.Close()
}

// User returns the connection's user and all users as they are now, or the reason why the user is no longer admitted.
func (c *Conn) User() (identity.User, *identity.Users, error) {
	trust := c.door.cfg.Trust()
	user, err := c.visitor.user(trust.Users(), c.door.cfg.Now())
	if err == nil && c.door.isMember(trust) {
		err = api.Errorf(api.LoginRefused, "the machine is no manager any more; run the command again")
	}
	return user, trust.Users(), err
}

// isMember reports whether this machine has the rank member.
func (d *Door) isMember(trust *identity.Snapshot) bool {
	m, _ := trust.ByID(d.cfg.Self)
	return m.Member
}

// Serve greets a client after the handshake, and returns when its connection has ended. It calls known once the client is admitted.
func (d *Door) Serve(ctx context.Context, secure *tls.Conn, known func()) {
	ctx, ended := context.WithCancel(ctx)
	defer ended()
	context.AfterFunc(ctx, func() { _ = secure.NetConn().Close() })

	var h hello
	if secure.SetDeadline(time.Now().Add(greetWithin)) != nil || receive(secure, maxHello, &h) != nil {
		return
	}

	conn := &Conn{Conn: secure, door: d, ended: ended}
	answer, user, err := d.greet(ctx, conn, secure.ConnectionState(), h)
	if err != nil {
		d.cfg.Refused(secure.RemoteAddr().String(), err)
		answer.Code, answer.Message = api.CodeOf(err), err.Error()
	}
	if answer.User != "" {
		defer d.count(user.Name, -1)
		known()
	}
	if send(secure, answer) != nil || answer.User == "" || secure.SetDeadline(time.Time{}) != nil {
		return
	}

	select {
	case d.admitted <- conn:
		d.watch(ctx, conn.visitor, user)
	case <-d.closed:
	case <-ctx.Done():
	}
}

// greet returns the answer to a hello. If that names a user, it has counted the connection.
func (d *Door) greet(ctx context.Context, conn *Conn, state tls.ConnectionState, h hello) (welcome, identity.User, error) {
	trust, now := d.cfg.Trust(), d.cfg.Now()
	cluster := trust.Cluster().Prefix()
	answer := welcome{Cluster: cluster[:]}
	key, err := identity.PeerKey(state)
	switch {
	case err != nil:
		return answer, identity.User{}, err
	case d.isMember(trust):
		return answer, identity.User{}, api.Errorf(api.MachineUnreachable, "the machine is a member, and reaches no manager")
	case trust.Users() == nil:
		err = api.Errorf(api.LoginRefused, "the cluster has no users; on a machine, run `peer user add NAME --key FILE`")
		return answer, identity.User{}, err
	case len(h.Offer) > 0:
		if err = checkClock(h, now); err == nil {
			answer.Chosen, err = choose(h.Offer, trust.Users())
		}
		return answer, identity.User{}, err
	}

	var user identity.User
	if conn.visitor, err = visitorOf(h, answer.Cluster, key, now); err == nil {
		user, err = conn.visitor.user(trust.Users(), now)
	}
	if err != nil {
		if wrong := checkClock(h, now); wrong != nil {
			err = api.Errorf(api.LoginRefused, "%w. Also, %w", err, wrong)
		}
		return answer, user, err
	}

	proof, err := d.cfg.Proof(ctx)
	if err != nil {
		return answer, user, api.Errorf(api.MachineUnreachable, "%w", err)
	}
	if d.count(user.Name, 1) > maxOpen {
		d.count(user.Name, -1)
		return answer, user, api.Errorf(api.LoginRefused, "%s has %d connections to this machine already; end some commands", user.Name, maxOpen)
	}

	if d.cfg.Uses != nil && user.IsToken() {
		d.cfg.Uses.Note(user, trust.Users().List(), now)
	}

	answer.User, answer.Genesis, answer.Records, answer.Addresses = user.Name, proof.Genesis.Bytes(), proof.Records, proof.Addresses
	answer.Switch = true
	return answer, user, nil
}

// count changes the number of a user's connections, and returns it.
func (d *Door) count(user string, by int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.open[user] += by
	n := d.open[user]
	if n == 0 {
		delete(d.open, user)
	}
	return n
}

// watch returns when the connection ends, its user has lost a key or a role, or this machine is demoted. A stream outlasts the expiry
// of its login.
func (d *Door) watch(ctx context.Context, v visitor, user identity.User) {
	tick := time.NewTicker(recheckEvery)
	defer tick.Stop()

	for lost := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if lost { // one tick late, so that the call that took the role away gets its answer
			return
		}

		trust := d.cfg.Trust()
		users := trust.Users()
		lost = d.isMember(trust) || v.lost(user, users, d.cfg.Now())
		user, _ = users.ByKey(v.key) // a role that is granted now may be revoked later
	}
}

// Accept returns the next admitted connection.
func (d *Door) Accept() (net.Conn, error) {
	select {
	case conn := <-d.admitted:
		return conn, nil
	case <-d.closed:
		return nil, net.ErrClosed
	}
}

// Close ends Accept.
func (d *Door) Close() error {
	d.close()
	return nil
}

// Addr returns an empty address: the socket belongs to the transport.
func (d *Door) Addr() net.Addr { return &net.TCPAddr{} }
