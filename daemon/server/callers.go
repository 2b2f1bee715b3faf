package server

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/auth/login"
	"starling.dev/starling/feature/auth/podsocket"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
)

// callers finds out who makes a call.
type callers struct {
	trust   func() *identity.Snapshot // may be nil, see [Config]
	self    func() crdt.MachineID
	journal *auth.Journal
}

// gate returns the gate before a handler. kind is that of the callers who are no users.
func (c callers) gate(kind auth.Callers) auth.Gate {
	identify := func(ctx context.Context) (caller auth.Caller, err error) {
		if kind == auth.Machines {
			return c.identifyMachine(ctx)
		}
		if conn, isPod := ctx.Value(connKey{}).(*podsocket.Conn); isPod {
			return c.identifyPod(ctx, conn)
		}
		conn, isUser := ctx.Value(connKey{}).(*login.Conn)
		if !isUser {
			return auth.Caller{Kind: kind}, nil
		}
		caller = auth.Caller{Kind: auth.User, From: conn.RemoteAddr().String()}
		caller.User, caller.Users, err = conn.User()
		return caller, err
	}
	return auth.Gate{Identify: identify, Refuse: rpc.Error, Journal: c.journal}
}

// identifyMachine looks up the rank of a calling machine for each call, since a connection can outlive a demotion.
func (c callers) identifyMachine(ctx context.Context) (auth.Caller, error) {
	id, err := callerID(ctx)
	if c.trust == nil {
		return auth.Caller{Kind: auth.Manager, Machine: id}, nil // such a server knows no ranks
	}
	if err != nil {
		return auth.Caller{}, err
	}
	return auth.MachineCaller(c.trust(), id)
}

// GuardRegistry applies the rights of users to the handler of the image registry.
func GuardRegistry(s *Server, registry http.Handler) http.Handler {
	return s.callers.gate(auth.User).Guard(registry, auth.RegistryNeed, func(w http.ResponseWriter, err error) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set(apiv1.CodeHeader, api.CodeOf(err))
		w.WriteHeader(http.StatusForbidden)
		body := map[string]any{"errors": []map[string]string{{"code": "DENIED", "message": err.Error()}}}
		_ = json.NewEncoder(w).Encode(body) // the caller may be gone
	})
}

// NoteRefusal logs that a client was turned away before its first call.
func NoteRefusal(s *Server, from string, err error) {
	s.callers.journal.Note(auth.Caller{From: from}, "login", err)
}

// checkReach applies MayReach to the caller of a call.
func (s *Server) checkReach(ctx context.Context, keys ...*apiv1.Key) error {
	caller := auth.CallerOf(ctx)
	if caller.Has(auth.Need{Right: auth.Privileged}) {
		return nil
	}
	return s.read(ctx, func(c *peer.Core) (fault *api.Error) {
		for _, key := range keys {
			fault = cmp.Or(fault, s.privileges.MayReach(caller, c, rpc.KeyOf(key)))
		}
		return fault
	})
}

// identifyPod returns the caller on a pod's socket. The gate treats it like a user, also in a cluster without users.
func (c callers) identifyPod(ctx context.Context, conn *podsocket.Conn) (auth.Caller, error) {
	account, err := conn.Account(ctx)
	caller := auth.Caller{Kind: auth.User}
	if account.Pod.Name != "" {
		caller.User = auth.PodUser(account.Pod, account.Role)
	}
	if c.trust != nil {
		caller.Users = c.trust().Users()
	}
	return caller, err
}
