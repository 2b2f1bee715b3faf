package acme

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// Secrets reads and writes the cluster's secrets.
type Secrets interface {
	// Get returns a value, or "" if it doesn't exist.
	Get(ctx context.Context, secret api.Key, name string) (string, error)
	// Set sets some values, and keeps the others.
	Set(ctx context.Context, secret api.Key, values map[string]string) error
}

// Client implements [host.Certifier]. All fields but Windows are required.
type Client struct {
	Secrets Secrets
	// MachineKey is the private key from which those of the accounts derive.
	MachineKey []byte
	// Servers returns the addresses at which a challenge may arrive.
	Servers func() []netip.AddrPort
	Now     func() time.Time
	// Unstored keeps each new certificate until its secret has it, since authorities limit repeated orders.
	Unstored *sync.Map
	// Windows caches when authorities want their certificates renewed. Without it, they are not asked.
	Windows *sync.Map
}

// storeTime bounds the write of an order's result.
const storeTime = time.Minute

// Certify implements [host.Certifier].
func (c Client) Certify(ctx context.Context, want host.Certificate) (expires time.Time, err error) {
	old, err := c.load(ctx, want.Secret)
	if err != nil {
		return expires, err
	}

	id := fmt.Sprint(want)
	next, kept := c.takeUnstored(id, old)
	p := plan{hosts: want.Hosts, old: old, now: c.Now(), moved: old.directory != want.Directory}
	if old.leaf != nil && !p.moved {
		p.asked = c.askedRenewal(ctx, want, old.leaf, p.now)
	}
	if !p.gains(p.hosts) {
		return old.leaf.NotAfter, attempt{Time: old.attempt.Time, Leftover: old.attempt.Leftover}.shortfall(p.now)
	}

	if !kept {
		login, err := c.credentials(ctx, want)
		if err != nil {
			return expires, err
		}
		p.settings = fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, want, login)))
		if p.paused() {
			return old.leaf.NotAfter, old.attempt.shortfall(p.now)
		}
		if next, err = c.order(ctx, want, login, p); err != nil {
			return expires, fmt.Errorf("order a certificate for %s: %w", strings.Join(want.Hosts, ", "), err)
		}
	}

	// The new certificate changes the step's reads, which cancels ctx.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTime)
	defer cancel()
	if err := c.Secrets.Set(ctx, want.Secret, next.changes(old)); err != nil {
		c.Unstored.Store(id, unstored{next: next, basis: old.pair})
		return expires, fmt.Errorf("store the new certificate: %w", err)
	}
	return next.leaf.NotAfter, next.attempt.shortfall(p.now)
}

// unstored is the result of an order that could not be written to its secret.
type unstored struct {
	next  stored
	basis string // the pair that the secret had before the order
}

// takeUnstored removes the kept result of an order. ok is false if there is none, if the secret has got another certificate since,
// or if the new certificate has become too old.
func (c Client) takeUnstored(id string, old stored) (next stored, ok bool) {
	entry, _ := c.Unstored.LoadAndDelete(id)
	kept, ok := entry.(unstored)
	if !ok || kept.basis != old.pair {
		return stored{}, false
	}
	if kept.next.pair != old.pair && c.check(&kept.next, nil) != nil { // its hosts were checked after the order
		return stored{}, false
	}
	return kept.next, true
}

// order returns the next content of the secret. That keeps the old certificate if the plan prefers it to one without the failed hosts.
func (c Client) order(ctx context.Context, want host.Certificate, login credentials, p plan) (stored, error) {
	client, authority, err := connect(want)
	if err != nil {
		return stored{}, err
	}
	defer authority.next.CloseIdleConnections()

	o := ordering{client: client, authority: authority, plan: p, failed: map[string]error{}}
	if o.solver, err = c.solver(want, login); err != nil {
		return stored{}, err
	}
	if o.account, err = c.account(ctx, client, want.Email, login.binding); err != nil {
		return stored{}, authority.explain(err)
	}
	pair, hosts, err := o.run(ctx)
	if err != nil {
		return stored{}, authority.explain(err)
	}

	next := p.old
	if pair != "" {
		next = stored{pair: pair, directory: want.Directory, account: o.account.Location}
		if err := c.check(&next, hosts); err != nil { // storing it would start the next order at once
			return stored{}, &lifecycle.Backoff{Err: fmt.Errorf("check the new certificate: %w", err), Retry: spentOrder}
		}
	}
	next.attempt = p.record(o.failed, o.limit, next.leaf)
	if o.leftover != nil {
		next.attempt.Leftover = clip(o.leftover.Error())
	}
	return next, nil
}

// check reads a new certificate, and returns an error unless it covers the hosts and is not due for renewal.
func (c Client) check(s *stored, hosts []string) (err error) {
	if s.leaf, err = leafOf(s.pair); err != nil {
		return err
	}
	if c.Now().After(renewal(s.leaf)) {
		return api.Errorf(api.ClockSkew, "by this machine's clock, it is due for renewal")
	}
	for _, h := range hosts {
		err = errors.Join(err, s.leaf.VerifyHostname(h))
	}
	return err
}
