package changes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/diagnose"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/sources"
	"starling.dev/starling/peer/vault"
)

// SecretChecker asks the machines about secrets.
type SecretChecker struct {
	Read  sources.Read
	Vault *vault.Follower
	Self  func() crdt.MachineID
	// Client returns a client for another machine.
	Client func(id crdt.MachineID, machine string) apiv1connect.StarlingClient
	// Alone makes a check wait for this machine only, as another machine expects when it asks.
	Alone bool
}

// ConfirmTime is how long a machine may take to fetch or erase values. It opens its own connection while it is being called.
const ConfirmTime = rpc.ConnectTime + 2*time.Second

// Confirm waits until the other machines have followed a change of secrets, and says in the answer which have not.
func (s SecretChecker) Confirm(ctx context.Context, out *apiv1.ApplyResponse) {
	deadline := time.Now().Add(ConfirmTime + time.Second)
	for _, o := range out.GetOutcomes() {
		key := rpc.KeyOf(o.GetKey())
		if !admit.Sealed(key) || o.GetResult() == "unchanged" || o.GetResult() == "deleted" { // its values stay
			continue
		}

		limited, cancel := context.WithDeadline(ctx, deadline)
		got, err := s.Check(limited, &apiv1.CheckSecretRequest{Key: o.GetKey()}, o.GetResult() == "erased")
		cancel()
		if err != nil || slices.Contains(got.GetBehind(), out.GetHeldBy()) && o.GetResult() != "erased" {
			out.HeldBy = ""
		}

		behind := got.GetBehind()
		if got.GetDeleted() {
			behind = append(behind, got.GetMayHold()...)
		}
		if err != nil || len(behind) > 0 {
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s: not yet %s on %s; see `peer secret check %[1]s`",
				key, o.GetResult(), cmp.Or(strings.Join(behind, ", "), "all machines")))
		}
	}
}

// Check asks the machines that are allowed to have a secret. If everyone is true, it also asks the others.
func (s SecretChecker) Check(ctx context.Context, req *apiv1.CheckSecretRequest, everyone bool) (*apiv1.CheckSecretResponse, error) {
	key, out := rpc.KeyOf(req.GetKey()), &apiv1.CheckSecretResponse{}
	ctx, cancel := context.WithTimeout(ctx, ConfirmTime)
	defer cancel()
	if s.Alone {
		return out, rpc.Error(s.awaitSecret(ctx, req))
	}
	var machines []peer.MemberInfo
	questions := map[crdt.MachineID]*apiv1.CheckSecretRequest{} // for the machines that should have values
	err := s.Read(ctx, func(c *peer.Core) *api.Error {
		if !admit.Sealed(key) || len(c.Incarnations(key)) == 0 {
			return diagnose.NoSuch(c, key)
		}
		refs := vault.RefsOf(c.Incarnations(key))
		_, erased := refs.Split(time.Now())
		for _, h := range vault.Holders(c, key) {
			questions[h.ID] = &apiv1.CheckSecretRequest{Key: req.GetKey(), Current: h.Current, Erased: erased}
		}
		if d, isKept := peer.KeptDeletion(c, key); isKept {
			out.KeptUntilMs = d.KeptUntil().UnixMilli()
		}
		machines = c.Members()
		out.View, out.Deleted = sources.View(c), refs.Current == nil
		return nil
	})
	if err != nil {
		return nil, err
	}

	isHolder := func(m peer.MemberInfo) bool { return questions[m.ID] != nil }
	if !everyone {
		machines = slices.DeleteFunc(slices.Clone(machines), func(m peer.MemberInfo) bool { return !isHolder(m) })
	}

	errs := syncs.Map(machines, syncs.All, func(m peer.MemberInfo) (err error) {
		question := questions[m.ID]
		if !isHolder(m) {
			question = &apiv1.CheckSecretRequest{Key: req.GetKey(), Withheld: true}
		}

		if m.ID == s.Self() {
			err = s.awaitSecret(ctx, question)
		} else if m.Alive {
			_, err = s.Client(m.ID, m.Name).CheckSecret(ctx, question)
		}
		return err
	})

	for i, m := range machines {
		switch {
		case errs[i] == nil && m.Alive:
		case isHolder(m):
			out.Behind = append(out.Behind, m.Name)
		default:
			out.MayHold = append(out.MayHold, m.Name)
		}
	}
	return out, nil
}

// awaitSecret waits until this machine has the current values, and has erased the others. If the secret is withheld from it, it must
// know that, and have erased all.
func (s SecretChecker) awaitSecret(ctx context.Context, req *apiv1.CheckSecretRequest) error {
	for key := rpc.KeyOf(req.GetKey()); ; {
		refs, err := s.Vault.Refs(ctx, key)
		var held []string
		if len(req.GetErased()) > 0 || req.GetWithheld() { // the list reads the whole vault
			held = s.Vault.List()[key]
		}
		lacks := func(ref string) bool { _, intact := s.Vault.Get(key, ref); return !intact }
		_, erased := refs.Split(time.Now())
		remains := func(ref string) bool { return slices.Contains(held, ref) || !slices.Contains(erased, ref) }
		done := !slices.ContainsFunc(req.GetCurrent(), lacks) && !slices.ContainsFunc(req.GetErased(), remains)
		if req.GetWithheld() {
			done = s.Vault.MayHold(key) != nil && len(held) == 0
		}
		if err != nil || done {
			return err
		}
		if !syncs.After(ctx, 25*time.Millisecond) {
			return ctx.Err()
		}
	}
}
