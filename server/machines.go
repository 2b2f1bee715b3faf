package server

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/auth/audit"
	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/server/internal/present"
)

// Machines lists the machines as this peer sees them.
func (s *Server) Machines(ctx context.Context, _ *apiv1.MachinesRequest) (*apiv1.MachinesResponse, error) {
	out := &apiv1.MachinesResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		out.View = sources.View(c)
		out.Cluster = c.Trust().Cluster().String()
		for _, m := range c.Members() {
			out.Machines = append(out.Machines, present.Machine(c, m))
		}
		return nil
	})
}

// Invite creates a token that admits one machine, and the command to run there.
func (s *Server) Invite(ctx context.Context, req *apiv1.InviteRequest) (*apiv1.InviteResponse, error) {
	life := time.Duration(req.GetTtlMs()) * time.Millisecond
	if life <= 0 {
		life = time.Hour
	}
	addresses, err := s.cfg.Addresses(ctx)
	if err != nil {
		return nil, wire.Error(err)
	}
	call, err := callAddress(s.cfg, req.GetCall())
	if err != nil {
		return nil, wire.Error(err)
	}
	record := audit.Record{Action: "invite", Detail: req.GetNote()}
	if call != "" {
		record.Detail = strings.TrimSpace(record.Detail + " (calls " + call + ")")
	}
	if req.GetMember() {
		if err := s.read(ctx, admit.ReadyForRanks); err != nil {
			return nil, err
		}
		record.Action = "invite --member"
	}
	if err := s.trail.Before(ctx, record); err != nil {
		return nil, wire.Error(err)
	}
	var token identity.Token
	err = s.cfg.Driver.Manage(ctx, func(log *identity.Log, now time.Time) (err error) {
		token, _, err = log.Invite(s.cfg.Key, identity.Invitation{
			Sponsor: s.self(), Addresses: addresses, Now: now, Life: life, Note: req.GetNote(), Member: req.GetMember(),
		}, rand.Reader)
		return err
	})
	if err != nil {
		return nil, wire.Error(err)
	}

	command := "peer join"
	if call != "" {
		if err := s.cfg.Call(call, token.Key().Public().(ed25519.PublicKey)); err != nil {
			return nil, wire.Error(err)
		}
		command += " --wait 1m"
	}
	return &apiv1.InviteResponse{
		Token: token.String(), JoinLine: command + " --token " + token.String(),
		ExpiresMs: time.Now().Add(life).UnixMilli(), Member: req.GetMember(), Call: call,
	}, nil
}

// hostName matches a name in the DNS.
var hostName = lazy.Regexp(`^[a-zA-Z0-9]([-a-zA-Z0-9.]{0,251}[a-zA-Z0-9.])?$`)

// isHostName reports whether a text is a name in the DNS, and no mistyped IPv4 address.
func isHostName(host string) bool {
	return hostName().MatchString(host) && strings.Trim(host, "0123456789.") != ""
}

// callAddress completes a newcomer's address for a call, as "host:port". It returns "" for none, and
// fails if this machine can't call there.
func callAddress(cfg Config, given string) (string, error) {
	const streamPort = "7947"
	if given == "" {
		return "", nil
	}
	if cfg.Call == nil {
		return "", api.Errorf(api.Invalid, "this peer can't call new machines")
	}

	host, port, err := net.SplitHostPort(given)
	if err != nil {
		host, port = given, streamPort
	}
	ip, notIP := netip.ParseAddr(host)
	number, notPort := strconv.ParseUint(port, 10, 16)
	if (notIP != nil && !isHostName(host)) || ip.IsUnspecified() || ip.IsMulticast() || notPort != nil || number == 0 {
		return "", api.Errorf(api.Invalid, "--call %q is not the address of a machine; write HOST or HOST:PORT, as in 203.0.113.5", given)
	}

	address := net.JoinHostPort(host, port)
	if cfg.CanCall != nil {
		if err := cfg.CanCall(address); err != nil {
			return "", err
		}
	}
	return address, nil
}

func (s *Server) self() crdt.MachineID {
	return identity.IDOf(s.cfg.Key.Public().(ed25519.PublicKey))
}

// RemoveMachine removes a machine from the cluster. With self, it removes this one.
func (s *Server) RemoveMachine(ctx context.Context, req *apiv1.RemoveMachineRequest) (*apiv1.RemoveMachineResponse, error) {
	if _, fault := s.authors.Of(ctx, req.GetAuthor()); fault != nil {
		return nil, wire.Error(fault)
	}
	if n, limit := len(req.GetReason()), identity.MaxReason; n > limit {
		return nil, wire.Error(api.Errorf(api.TooLarge, "the reason has %d bytes, and the limit is %d; nothing was changed", n, limit))
	}

	out := &apiv1.RemoveMachineResponse{}
	remove := identity.Remove{Reason: req.GetReason()}
	var record audit.Record
	prepare := func(c *peer.Core) (fault *api.Error) {
		out.View = sources.View(c)
		if remove.Machine, fault = machineToRemove(c, req); fault == nil {
			remove.Cut = c.CutOf(remove.Machine)
			record = audit.Of(audit.Removal, api.Key{Kind: "Machine", Name: c.NameOf(remove.Machine)}, remove.Reason)
		}
		return fault
	}
	if err := s.read(ctx, prepare); err != nil {
		return nil, err
	}

	// A removed machine can't write, so it records its own removal first. That may take a while, and the cut must be recent.
	self := remove.Machine == s.self()
	if self {
		s.trail.AfterAs(ctx, req.GetAuthor(), record)
		if err := s.read(ctx, prepare); err != nil {
			return nil, err
		}
	}

	err := s.cfg.Driver.Manage(ctx, func(log *identity.Log, now time.Time) error {
		_, err := log.RemoveMachine(s.cfg.Key, identity.ClockAt(now), remove)
		return err
	})
	if err == nil && !self {
		s.trail.AfterAs(ctx, req.GetAuthor(), record)
	}
	return out, wire.Error(err)
}

func machineToRemove(c *peer.Core, req *apiv1.RemoveMachineRequest) (crdt.MachineID, *api.Error) {
	name := req.GetName()
	if req.GetSelf() {
		name = c.Self().Name
	}

	id, ok := c.IDOf(name)
	switch {
	case !ok:
		return id, api.Errorf(api.NotFound, "this cluster has no machine %q; list them with `peer machine ls`", name)
	case req.GetSelf():
	case len(c.Members()) == 1:
		return id, api.Errorf(api.Invalid, "%s is the cluster's last machine; to end the cluster, run `peer leave` there", name)
	case !c.Trust().IsManager(c.Self().ID):
		return id, peer.RefuseOnMember(c, "remove machines")
	}
	return id, c.Trust().RefuseLastManager(id) // before a removal of this machine is recorded
}

// ResetQuorum makes this machine the only voter. Other machines become voters again one by one.
func (s *Server) ResetQuorum(ctx context.Context, _ *apiv1.ResetQuorumRequest) (*apiv1.ResetQuorumResponse, error) {
	out := &apiv1.ResetQuorumResponse{}
	var seat identity.Seat
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		out.View, seat = sources.View(c), c.Seat()
		if lost := c.LostVoters(); len(lost) > 0 {
			return api.Errorf(api.MachineUnreachable, "voters can't be reached: %s; if they are permanently lost, make sure that they are off, and remove each with `peer machine remove` first",
				strings.Join(lost, ", "))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if err := s.trail.Before(ctx, audit.Record{Action: "machine reset-quorum"}); err != nil {
		return nil, wire.Error(err)
	}
	err = s.cfg.Driver.Manage(ctx, func(log *identity.Log, now time.Time) error {
		return log.ResetVoters(s.cfg.Key, identity.ClockAt(now), seat.Token)
	})
	return out, wire.Error(err)
}
