package identity

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// MaxClockSkew is the maximum difference between the clocks of a newcomer and its sponsor.
const MaxClockSkew = 5 * time.Minute

// Redemption is one newcomer's request as its sponsor sees it.
type Redemption struct {
	Request JoinRequest
	// PeerKey and Binding are the results of [PeerKey] and [ChannelBinding] for the connection.
	PeerKey ed25519.PublicKey
	Binding [32]byte
	Now     time.Time
	// Replace is set if the machine that the newcomer wants to replace was found silent. If it is
	// nil, a replacement is refused.
	Replace *Replacement
	// Labelled reports that the Machine object with the requested name has labels. They may entitle a machine to secrets, and the
	// newcomer chooses the name, so a member is refused.
	Labelled bool
}

// Replacement holds the known heads of the replaced machine's actors. Entries beyond them become invalid.
type Replacement struct{ Cut crdt.Heads }

// Redeem admits a newcomer in the name of the sponsor, whose key it takes. The returned records are
// in the log. The caller must persist them before it answers the newcomer. Only the sponsor redeems
// a token, because it alone ensures that the token admits only one machine. A newcomer that asks
// again because the answer was lost is already admitted: Redeem then returns no records and no
// error. Errors are a *Refusal or *api.Error with one of the codes in errors.go.
func (l *Log) Redeem(sponsor ed25519.PrivateKey, r Redemption) ([]Record, error) {
	if err := r.validate(l.id); err != nil {
		return nil, err
	}
	grant, err := l.redeemable(IDOf(publicOf(sponsor)), r)
	if err != nil {
		return nil, err
	}
	s := l.Snapshot()
	if m, ok := s.ByKey(r.Request.PublicKey); ok && m.Removed {
		return nil, api.Errorf(api.MachineRemoved, "this machine was removed from the cluster as %q; run `peer leave --purge` on it to get a new key, then join again", m.Name)
	} else if ok {
		return nil, nil
	}
	if err := r.timely(s.judge.nodes[grant].rec.Body.(Grant)); err != nil {
		return nil, err
	}
	holder, taken := s.ByName(r.Request.Name)
	asMember := s.judge.nodes[grant].rec.Kind == KindMemberGrant
	if r.Request.Replace && taken && !holder.Member && asMember {
		return nil, api.Errorf(api.NameTaken, "machine %q is a manager, and a member's token can't replace one; "+
			"run `peer machine remove %[1]s` on a manager, and join without --replace", holder.Name)
	}
	body, err := r.body(s, IDOf(publicOf(sponsor)), s.judge.nodes[grant].rec.id)
	if err != nil {
		return nil, err
	}
	if asMember && r.Labelled {
		return nil, api.Errorf(api.NameTaken, "machine/%s has labels, which a new member must not inherit; on a manager, list them with "+
			"`peer get machine/%[1]s -o yaml` and remove each with `peer machine label %[1]s KEY-`, then join again", r.Request.Name)
	}
	rec, err := l.issue(sponsor, ClockAt(r.Now), body)
	if err != nil {
		return nil, fmt.Errorf("admit machine %s: %w", r.Request.Name, err)
	}
	return []Record{rec}, nil
}

// validate checks what depends only on the request and its connection.
func (r Redemption) validate(cluster ClusterID) error {
	if !bytes.Equal(r.Request.PublicKey, r.PeerKey) {
		return api.Errorf(api.Invalid, "the request's key differs from the connection's")
	}
	if err := CheckName(r.Request.Name); err != nil {
		return err
	}
	if !verifyProof(cluster, r.Request.TokenKey, r.admit(crdt.ID{})) {
		return api.Errorf(api.TokenInvalid, "the token does not match this request; copy the whole command from `peer invite` again")
	}
	return nil
}

func (r Redemption) admit(grant crdt.ID) Admit {
	return Admit{
		PublicKey: r.Request.PublicKey,
		Name:      r.Request.Name,
		Grant:     grant,
		Binding:   r.Binding,
		Proof:     r.Request.Proof,
	}
}

// redeemable returns the position of the token's grant. It fails if the grant is invalid, names
// another sponsor, or was used by another machine.
func (l *Log) redeemable(sponsor crdt.MachineID, r Redemption) (int, error) {
	s := l.Snapshot()
	i, ok := s.judge.grantOf(r.Request.TokenKey)
	if !ok {
		return 0, api.Errorf(api.TokenInvalid, "the cluster does not know this token; if it is new, join through the machine that created it, or create a new one with `peer invite`")
	}
	if why := s.judge.refuse(i); why != "" {
		return 0, api.Errorf(api.TokenInvalid, "the token is not valid: %s; create a new one with `peer invite`", why)
	}
	for _, use := range s.judge.uses[s.judge.nodes[i].rec.id] {
		a, _ := admission(s.judge.nodes[use].rec.Body)
		if !bytes.Equal(a.PublicKey, r.Request.PublicKey) {
			return 0, api.Errorf(api.TokenUsed, "the token was already used by machine %q; create a new one with `peer invite`", a.Name)
		}
	}

	grant := s.judge.nodes[i].rec.Body.(Grant)
	if grant.Sponsor == sponsor {
		return i, nil
	}

	// Report the expiry here, since the sponsor may be unreachable. Both clocks must agree, and a newcomer that was already admitted
	// may still retry at the sponsor.
	useless := r.Request.ClockUnixMillis > grant.ExpiresUnixMillis && len(s.judge.uses[s.judge.nodes[i].rec.id]) == 0
	if err := r.unexpired(grant); err != nil && useless {
		return 0, err
	}
	return 0, s.notSponsor(grant.Sponsor)
}

// Unspent reports whether a token, given by its public key, is valid, has not expired, and was used by no machine but the one with
// the key by. That may be nil.
func Unspent(l *Log, tokenKey, by ed25519.PublicKey, now time.Time) bool {
	s := l.Snapshot()
	i, ok := s.judge.grantOf(tokenKey)
	if !ok {
		return false
	}

	grant := s.judge.nodes[i].rec.Body.(Grant)
	_, err := l.redeemable(grant.Sponsor, Redemption{Request: JoinRequest{TokenKey: tokenKey, PublicKey: by}})
	return err == nil && now.UnixMilli() <= int64(grant.ExpiresUnixMillis)
}

func (s *Snapshot) notSponsor(sponsor crdt.MachineID) error {
	m, ok := s.ByID(sponsor)
	if !ok || m.Removed {
		return api.Errorf(api.TokenInvalid, "the machine that created the token has left the cluster; create a new token with `peer invite`")
	}
	return &Refusal{
		Code:    api.NotSponsor,
		Message: fmt.Sprintf("the token is only valid at machine %q; join there, or create a new token here with `peer invite`", m.Name),
		Sponsor: sponsor,
	}
}

// grantOf returns the position of the first grant with a token's key. It prefers valid ones, since a member can copy the key.
func (v *view) grantOf(tokenKey ed25519.PublicKey) (int, bool) {
	best, found := 0, false
	for i, nd := range v.nodes {
		g, ok := nd.rec.Body.(Grant)
		if !ok || !bytes.Equal(g.TokenKey, tokenKey) {
			continue
		}
		if !found || cmp.Or(trueFirst(v.refuse(i) == "", v.refuse(best) == ""), v.before(i, best)) < 0 {
			best, found = i, true
		}
	}
	return best, found
}

// unexpired checks the token's expiry against this machine's clock.
func (r Redemption) unexpired(g Grant) error {
	if late := r.Now.UnixMilli() - int64(g.ExpiresUnixMillis); late > 0 {
		return api.Errorf(api.TokenExpired, "the token expired %v ago; create a new one with `peer invite`", millis(late))
	}
	return nil
}

// timely checks the token's expiry and the newcomer's clock against the sponsor's clock.
func (r Redemption) timely(g Grant) error {
	if err := r.unexpired(g); err != nil {
		return err
	}
	skew := int64(r.Request.ClockUnixMillis) - r.Now.UnixMilli()
	if limit := MaxClockSkew.Milliseconds(); skew > limit || skew < -limit {
		return api.Errorf(api.ClockSkew, "the clocks of the two machines differ by %v (the limit is %v); set the clocks, if possible with NTP, and join again", millis(skew), MaxClockSkew)
	}
	return nil
}

func millis(n int64) time.Duration {
	return (time.Duration(n) * time.Millisecond).Round(time.Second)
}

// body returns the body of the sponsor's record: an admission, or a replacement.
func (r Redemption) body(s *Snapshot, sponsor crdt.MachineID, grant crdt.ID) (Body, error) {
	name := r.Request.Name
	holder, taken := s.ByName(name)
	_, former := s.Former(name)
	switch {
	case !taken && r.Request.Replace && !former:
		return nil, api.Errorf(api.NotFound, "machine %q does not exist, so it can't be replaced; join without --replace", name)
	case !taken:
		return r.admit(grant), nil
	case !r.Request.Replace:
		return nil, api.Errorf(api.NameTaken, "the name %q belongs to another machine (%s); choose another with --name, or replace a failed machine with --replace %s", name, holder.ID, name)
	case holder.ID == sponsor || r.Replace == nil:
		return nil, api.Errorf(api.NameTaken, "machine %q is alive; only a silent machine can be replaced", name)
	}
	return Replace{
		Admit:  r.admit(grant),
		Remove: Remove{Machine: holder.ID, Reason: "replaced", Cut: r.Replace.Cut},
	}, nil
}

// Former returns the removed machine that held a name last.
func (s *Snapshot) Former(name string) (last Machine, ok bool) {
	for _, m := range s.machines {
		if m.Removed && m.Claimed == name && (!ok || m.Admitted > last.Admitted) {
			last, ok = m, true
		}
	}
	return last, ok
}
