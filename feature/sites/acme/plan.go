package acme

import (
	"crypto/x509"
	"slices"
	"strings"
	"time"
)

// plan decides whether to order, and whether to accept a certificate for only some of the hosts. It is pure.
type plan struct {
	hosts    []string // those of the spec
	old      stored
	now      time.Time
	settings string    // see attempt.Settings
	moved    bool      // the site names another authority than that of the old certificate
	asked    time.Time // when the authority wants the old certificate renewed, or zero
}

// grace is how long the failure of a host counts as passing.
const grace = 24 * time.Hour

// names returns the sorted hosts of an order. It omits those that a wildcard covers, since Let's Encrypt refuses them.
func names(hosts []string) []string {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(hosts))), func(h string) bool {
		label, domain, _ := strings.Cut(h, ".")
		return label != "*" && slices.Contains(hosts, "*."+domain)
	})
}

// filter returns the hosts for which keep is true.
func filter(hosts []string, keep func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return !keep(h) })
}

func life(leaf *x509.Certificate) time.Duration { return leaf.NotAfter.Sub(leaf.NotBefore) }

// renewal returns when a certificate is renewed at the latest.
func renewal(leaf *x509.Certificate) time.Time { return leaf.NotAfter.Add(-life(leaf) / 3) }

// lastCall returns when a renewal stops waiting for hosts whose failure lasts.
func lastCall(leaf *x509.Certificate) time.Time { return leaf.NotAfter.Add(-life(leaf) / 6) }

// patience returns how long a failure counts as passing after lastCall.
func patience(leaf *x509.Certificate) time.Duration { return min(grace, life(leaf)/24) }

// cutoff returns when a renewal stops waiting for any host.
func cutoff(leaf *x509.Certificate) time.Time { return leaf.NotAfter.Add(-patience(leaf)) }

func (p plan) covered(host string) bool {
	return p.old.leaf != nil && p.old.leaf.VerifyHostname(host) == nil
}

func (p plan) missing(host string) bool { return !p.covered(host) }

func (p plan) failedBefore(host string) bool {
	_, failed := p.old.attempt.Failed[host]
	return failed
}

// healthy reports whether a host has a certificate, and has not failed in the last attempt.
func (p plan) healthy(host string) bool { return p.covered(host) && !p.failedBefore(host) }

// gains reports whether a new certificate for these hosts would have an advantage over the old one.
func (p plan) gains(hosts []string) bool {
	if p.old.leaf == nil || p.moved || slices.ContainsFunc(hosts, p.missing) {
		return true
	}
	return p.now.After(renewal(p.old.leaf)) || (!p.asked.IsZero() && p.now.After(p.asked))
}

// pressing reports whether a new certificate for these hosts is more than a routine renewal. An authority that asks for it much
// earlier than usual is about to revoke the old one.
func (p plan) pressing(hosts []string) bool {
	early := !p.asked.IsZero() && p.now.After(p.asked) && p.asked.Before(renewal(p.old.leaf).Add(-2*grace))
	return p.moved || early || slices.ContainsFunc(hosts, p.missing)
}

// paused reports whether the backoff after a failed host still lasts.
func (p plan) paused() bool {
	last := p.old.attempt
	return p.old.leaf != nil && len(last.Failed) > 0 && last.Settings == p.settings &&
		p.now.Before(last.Retry) && last.Retry.Sub(p.now) <= 2*spentOrder.Max // a longer one comes from a wrong clock
}

// accepts reports whether to replace the old certificate with one for only the valid hosts, which include those that a valid
// wildcard covers.
func (p plan) accepts(valid []string) bool {
	if !p.gains(valid) {
		return false
	}

	for _, h := range p.hosts {
		if !slices.Contains(valid, h) && p.covered(h) && p.waitsFor(h, valid) {
			return false
		}
	}
	return true
}

// waitsFor reports whether the valid hosts wait for a failing one that the old certificate covers. They do until that is about to
// expire, or until the failure lasts and holds up something pressing.
func (p plan) waitsFor(host string, valid []string) bool {
	leaf, failing := p.old.leaf, p.now.Sub(p.failingSince(host))
	if p.now.After(lastCall(leaf)) {
		return failing < patience(leaf) && p.now.Before(cutoff(leaf))
	}
	return failing < grace || !p.pressing(valid)
}

// failingSince returns since when a host that fails now has done so. An attempt that was never followed up says nothing about that.
func (p plan) failingSince(host string) time.Time {
	if f, ok := p.old.attempt.Failed[host]; ok && p.now.Sub(p.old.attempt.Retry) < grace {
		return f.Since
	}
	return p.now
}

// record returns the attempt in which some hosts failed. leaf is the certificate from now on; the backoff never delays its renewal.
// limit is how long the authority refuses a failed host. It counts only up to the longest backoff, since that pauses all hosts.
func (p plan) record(failed map[string]error, limit time.Duration, leaf *x509.Certificate) attempt {
	a := attempt{Time: p.now, Settings: p.settings, Failed: map[string]failure{}}
	if len(failed) == 0 {
		return a
	}

	repeated := p.old.attempt.Settings == p.settings
	for h, err := range failed {
		repeated = repeated && p.failedBefore(h)
		a.Failed[h] = failure{Reason: clip(reason(err)), Since: p.failingSince(h)}
	}

	if repeated {
		a.Count = p.old.attempt.Count
	}
	a.Count++
	a.Retry = p.now.Add(max(spentOrder.Delay(a.Count), min(limit, spentOrder.Max)))
	for _, due := range []time.Time{renewal(leaf), lastCall(leaf), cutoff(leaf)} {
		if due.After(p.now) && due.Before(a.Retry) {
			a.Retry = due.Add(time.Second)
		}
	}
	return a
}
