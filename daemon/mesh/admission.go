package mesh

import (
	"context"
	"crypto/ed25519"
	"log/slog"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
)

// Redeemer admits the machines that join through this one.
type Redeemer struct {
	Core *peer.Driver
	Key  ed25519.PrivateKey
	Log  *slog.Logger
}

// admissionTime limits the writes of one admission.
const admissionTime = 30 * time.Second

// Redeem admits a newcomer. It returns when the admission is on this disk.
func (s Redeemer) Redeem(ctx context.Context, r identity.Redemption) (identity.JoinReply, error) {
	if r.Request.Replace {
		cut, err := s.replaceable(ctx, r.Request.Name)
		if err != nil {
			return identity.JoinReply{}, err
		}
		r.Replace = cut
	}
	repeated := false // an admitted machine may ask again at any time, and under any name
	err := s.Core.Query(ctx, func(c *peer.Core) {
		r.Labelled = hasLabels(c, r.Request.Name)
		_, repeated = c.Trust().ByKey(r.Request.PublicKey)
	})
	if err != nil {
		return identity.JoinReply{}, err
	}

	// A repeated request ends no drain, so the first must do so even if its connection breaks.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), admissionTime)
	defer cancel()
	reply, err := s.Core.Redeem(ctx, s.Key, r)
	if err != nil {
		return identity.JoinReply{}, err
	}
	if !repeated {
		s.Log.Info("a machine joined", "machine", r.Request.Name)
		s.beginReady(ctx, r.Request.Name, identity.IDOf(r.Request.PublicKey))
	}
	return reply, nil
}

// hasLabels reports whether a machine that joins under a name would get labels.
func hasLabels(c *peer.Core, name string) bool {
	seen, known := c.See(api.Key{Kind: "Machine", Name: name})
	return known && !seen.Object.Deleted && len(seen.Object.Fields.Map("spec.labels")) > 0
}

// beginReady undoes the drain of an earlier machine with this name. A machine that left in good order is still
// drained, but one that joins is meant to take pods. It does nothing unless the newcomer has got that name.
func (s Redeemer) beginReady(ctx context.Context, name string, newcomer crdt.MachineID) {
	key := api.Key{Kind: "Machine", Name: name}
	drained := false
	err := s.Core.Query(ctx, func(c *peer.Core) {
		seen, known := c.See(key)
		holder, _ := c.IDOf(name)
		drained = known && holder == newcomer && seen.Object.Fields.Has("lifecycle.target")
	})
	if err == nil && drained {
		var a peer.Answer
		a, err = s.Core.Write(ctx, peer.Write{
			Author: "user:root", Message: "joined",
			Edits: []peer.Edit{{Kind: peer.EditPatch, Key: key, Unset: []string{"lifecycle.target"}}},
		})
		if err == nil && a.Err != nil {
			err = a.Err
		}
	}
	if err != nil {
		s.Log.Warn("the machine is still drained; `peer machine resume` ends that", "machine", name, "error", err)
	}
}

// replaceable returns up to which entries a silent machine's logs stay valid when it is replaced. It fails if
// the machine is alive.
func (s Redeemer) replaceable(ctx context.Context, name string) (*identity.Replacement, error) {
	var cut *identity.Replacement
	var why error
	err := s.Core.Query(ctx, func(c *peer.Core) {
		id, ok := c.IDOf(name)
		if !ok {
			return // no such machine; the authorisation log decides
		}
		for _, m := range c.Members() {
			if m.ID == id && m.Alive {
				why = api.Errorf(api.NameTaken, "machine %q is alive, as seen from %s; only a silent machine can be replaced: stop it, and wait until `peer machine ls` shows it as silent", name, c.Self().Name)
				return
			}
		}
		cut = &identity.Replacement{Cut: c.CutOf(id)}
	})
	if err == nil {
		err = why
	}
	return cut, err
}
