package server

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"path"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/auth/login"
	"starling.dev/starling/internal/auth/podsocket"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// callers finds out who makes a call.
type callers struct {
	trust   func() *identity.Snapshot // may be nil, see [Config]
	self    func() crdt.MachineID
	journal *access.Journal
	// weakened is used only in the core's turns.
	weakened *admit.Weakened
}

// gate returns the gate before a handler. kind is that of the callers who are no users.
func (c callers) gate(kind access.Callers) access.Gate {
	identify := func(ctx context.Context) (caller access.Caller, err error) {
		if kind == access.Machines {
			return c.identifyMachine(ctx)
		}
		if conn, isPod := ctx.Value(connKey{}).(*podsocket.Conn); isPod {
			return c.identifyPod(ctx, conn)
		}
		conn, isUser := ctx.Value(connKey{}).(*login.Conn)
		if !isUser {
			return access.Caller{Kind: kind}, nil
		}
		caller = access.Caller{Kind: access.User, From: conn.RemoteAddr().String()}
		caller.User, caller.Users, err = conn.User()
		return caller, err
	}
	return access.Gate{Identify: identify, Refuse: wire.Error, Journal: c.journal}
}

// identifyMachine looks up the rank of a calling machine for each call, since a connection can outlive a demotion.
func (c callers) identifyMachine(ctx context.Context) (access.Caller, error) {
	id, err := callerID(ctx)
	if c.trust == nil {
		return access.Caller{Kind: access.Manager, Machine: id}, nil // such a server knows no ranks
	}
	if err != nil {
		return access.Caller{}, err
	}
	return access.MachineCaller(c.trust(), id)
}

// GuardRegistry applies the rights of users to the handler of the image registry. All namespaces share the images, so an operator
// of any may pull, and push by digest. A tag decides what other people's pods run, so setting one is privileged.
func GuardRegistry(s *Server, registry http.Handler) http.Handler {
	need := func(r *http.Request) access.Need {
		dir, id := path.Split(r.URL.Path)
		switch {
		case r.Method == http.MethodPut && strings.HasSuffix(dir, "/manifests/") && !strings.HasPrefix(id, "sha256:"):
			return access.Need{Right: access.Privileged, Because: "all namespaces share the tags of images"}
		case strings.HasSuffix(dir, "/copies/"):
			return access.Need{Right: access.Manage}
		}
		return access.Need{Right: access.Change, Namespace: access.AnyNamespace}
	}

	return s.callers.gate(access.User).Guard(registry, need, func(w http.ResponseWriter, err error) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set(apiv1.CodeHeader, api.CodeOf(err))
		w.WriteHeader(http.StatusForbidden)
		body := map[string]any{"errors": []map[string]string{{"code": "DENIED", "message": err.Error()}}}
		_ = json.NewEncoder(w).Encode(body) // the caller may be gone
	})
}

// NoteRefusal logs that a client was turned away before its first call.
func NoteRefusal(s *Server, from string, err error) {
	s.callers.journal.Note(access.Caller{From: from}, "login", err)
}

// authorOf returns the author of a caller's changes. claimed is the name in the request, which counts only while there are no users.
func (c callers) authorOf(ctx context.Context, claimed string) (string, *api.Error) {
	if caller := access.CallerOf(ctx); caller.Kind == access.User && ctx.Value(declaringKey{}) == nil {
		return personAuthor + caller.User.Name, nil
	}

	who, fault := author(claimed)
	if c.trust == nil || fault != nil || strings.HasPrefix(who, api.ProgramAuthor) {
		return who, fault
	}
	if trust := c.trust(); trust.Users() != nil {
		return personAuthor + rootOn(trust, c.self()), nil
	}
	return who, nil
}

// rootOn returns the name under which root on a machine acts in a cluster with users.
func rootOn(trust *identity.Snapshot, id crdt.MachineID) string {
	m, _ := trust.ByID(id)
	return "root@" + m.Name
}

// mayEdit returns an error unless a caller may change the objects that edits name.
func mayEdit(caller access.Caller, edits []peer.Edit) *api.Error {
	for _, e := range edits {
		if fault := caller.May(access.NeedFor(access.Change, e.Key)); fault != nil {
			return fault
		}
	}
	return nil
}

// mayWeaken returns an error if edits equal root on a machine, and the caller lacks that right.
func (c callers) mayWeaken(caller access.Caller, core *peer.Core, edits []peer.Edit) *api.Error {
	need := access.Need{Right: access.Privileged}
	if caller.Has(need) {
		return nil
	}
	if need.Because = admit.Privilege(core, c.weakened, edits); need.Because == "" {
		return nil
	}
	return caller.May(need)
}

// mayWrite applies both checks of a write to edits, for a call that plans them or prepares for them.
func (c callers) mayWrite(caller access.Caller, core *peer.Core, edits []peer.Edit) *api.Error {
	if fault := mayEdit(caller, edits); fault != nil {
		return fault
	}
	return c.mayWeaken(caller, core, edits)
}

// mayReach is like mayWeaken, for access to a pod's processes or to an object's data.
func (c callers) mayReach(caller access.Caller, core *peer.Core, key api.Key) *api.Error {
	return c.mayWeaken(caller, core, []peer.Edit{{Kind: peer.EditPatch, Key: key}})
}

// checkReach applies mayReach to the caller of a call.
func (s *Server) checkReach(ctx context.Context, keys ...*apiv1.Key) error {
	caller := access.CallerOf(ctx)
	if caller.Has(access.Need{Right: access.Privileged}) {
		return nil
	}
	return s.read(ctx, func(c *peer.Core) (fault *api.Error) {
		for _, key := range keys {
			fault = cmp.Or(fault, s.callers.mayReach(caller, c, wire.KeyOf(key)))
		}
		return fault
	})
}
