package server

import (
	"context"
	"net"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server/changes"
	"starling.dev/starling/daemon/server/machines"
	"starling.dev/starling/feature/auth/users"
	"starling.dev/starling/feature/diagnose"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/logs/podlogs"
	"starling.dev/starling/feature/projects/snapshots"
	"starling.dev/starling/feature/telemetry/gather"
)

// parts are the subjects that the handlers call. They keep no state of their own.
type parts struct {
	singleLog    podlogs.Single
	mergedLogs   podlogs.Merged
	measurements gather.Cluster
	inspector    diagnose.Inspector
	secrets      changes.SecretChecker
	changes      changes.Writer
	restorer     snapshots.Restorer
	losses       diagnose.LossPlanner
	roster       machines.Roster
	enabler      users.Enabler
}

// assemble gives each part the things that it needs, and returns the server. The server for machines has its own parts, because it
// passes no call on.
func (s *Server) assemble() *Server {
	cfg := s.cfg

	s.singleLog = podlogs.Single{Runtime: cfg.Runtime, Own: cfg.Logs, Locate: s.locate, Untrusted: s.callers.isUntrusted}
	s.mergedLogs = podlogs.Merged{
		Read: s.read, Own: cfg.Logs, Client: s.memberClient, OnMember: s.callers.onMember, NoSuch: diagnose.NoSuch,
	}

	s.measurements = gather.Cluster{
		Read: s.read, Around: s.around, Untrusted: s.callers.isUntrusted, NoSuch: diagnose.NoSuch, Volumes: s.Volumes,
		Local: gather.Local{Read: s.read, Runtime: cfg.Runtime, Meter: cfg.Meter, Traffic: cfg.Traffic, Accesses: cfg.Accesses},
	}
	s.inspector = s.newInspector()

	s.secrets = changes.SecretChecker{Read: s.read, Vault: cfg.Vault, Self: s.self, Client: s.memberClient, Alone: s.forMachines}
	s.changes = changes.Writer{
		Core: cfg.Driver, Vault: cfg.Vault, Authors: s.authors, Privileges: s.privileges, Trail: s.trail, Secrets: s.secrets,
		Read: s.read, Snapshots: snapshots.Taker{TakeOn: s.takeSnapshotOn, DiscardOn: s.discardData}, Volumes: s.Volumes, Warn: cfg.Warn,
		TakeTurn: s.turns.Take,
	}

	s.restorer = snapshots.Restorer{Read: s.read, Privileges: s.privileges, Volumes: s.Volumes, Taker: s.changes.Snapshots}
	s.losses = diagnose.LossPlanner{
		Read: s.read, Images: s.Images, Volumes: s.Volumes, CheckSecret: s.secrets.Check, Findings: s.board.All,
		Refresh: func(ctx context.Context) error { return s.board.Refresh(ctx, observe.Scope{}) },
	}

	s.roster = machines.Roster{
		Read: s.read, Core: cfg.Driver, Trail: s.trail, Key: cfg.Key, Self: s.self, Client: s.memberClient, Alone: s.forMachines,
		Authors: s.authors, Addresses: cfg.Addresses, Call: cfg.Call, CanCall: cfg.CanCall, BeforeDemotion: cfg.BeforeDemotion,
	}
	s.enabler = users.Enabler{
		Read: s.read, Core: cfg.Driver, Trail: s.trail, Key: cfg.Key, Self: s.self, Client: s.memberClient, Alone: s.forMachines,
		Trust: cfg.Trust, Caller: callerID, Describe: s.changedUser, Patience: changes.ConfirmTime,
	}
	return s
}

// distances is a [Network] that knows which machines are in other places than this one.
type distances interface {
	IsFar(crdt.MachineID) bool
}

// dialer is a [Members] that can open a bare connection to a peer.
type dialer interface {
	DialAPI(context.Context, crdt.MachineID) (net.Conn, error)
}

func (s *Server) newInspector() diagnose.Inspector {
	n := diagnose.Inspector{
		Read: s.read, Board: s.board, Unsaved: s.cfg.Driver.Unsaved, Untrusted: s.callers.isUntrusted,
		Knocker: diagnose.Knocker{Ping: s.cfg.Ping, Elsewhere: s.cfg.Elsewhere},
		Tunnels: diagnose.TunnelChecker{Read: s.read, Ask: s.tunnelsOf},
		Zones:   diagnose.ZoneAdvisor{Read: s.read, RoundTrips: s.RoundTrips},
		Value: func(key api.Key, ref string) (string, bool) {
			item, held := s.cfg.Vault.Get(key, ref)
			return item.Value(), held
		},
	}

	if members, ok := s.cfg.Members.(dialer); ok {
		n.Knocker.Dial = members.DialAPI
	}
	if members, ok := s.cfg.Members.(interface{ Present() bool }); ok {
		n.Present = members.Present
	}
	if network, ok := s.cfg.Network.(distances); ok && !s.forMachines {
		n.Zones.IsFar = network.IsFar
	}
	return n
}
