package acme

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"starling.dev/starling/kinds/host"
)

// window is an authority's renewal information for one certificate (RFC 9773).
type window struct {
	certificate [sha256.Size]byte
	renew       time.Time // the chosen moment within the window; zero if the authority has named none
	refresh     time.Time // when to ask again
}

// The bounds of the time between two questions about a certificate, and of one question.
const (
	soonestRefresh = time.Hour
	usualRefresh   = 6 * time.Hour
	latestRefresh  = 24 * time.Hour
	askTime        = 15 * time.Second
)

// askedRenewal returns when the authority wants a certificate renewed, or the zero time. It does not ask about a new
// certificate, so an authority that always answers "now" can't cause a flood of orders. RFC 9773 forbids it for an expired one.
func (c Client) askedRenewal(ctx context.Context, want host.Certificate, leaf *x509.Certificate, now time.Time) time.Time {
	if c.Windows == nil || now.After(leaf.NotAfter) || now.Sub(leaf.NotBefore) < min(life(leaf)/10, 24*time.Hour) {
		return time.Time{}
	}

	cached, _ := c.Windows.Load(want.Secret)
	w, _ := cached.(window)
	if id := sha256.Sum256(leaf.Raw); w.certificate != id {
		w = window{certificate: id}
	}
	if now.Before(w.refresh) {
		return w.renew
	}

	pause := usualRefresh
	if info, err := renewalInfo(ctx, want, leaf); err == nil { // otherwise the certificate's age decides
		start, end := info.SuggestedWindow.Start, info.SuggestedWindow.End
		w.renew = start.Add(end.Sub(start) / 256 * time.Duration(w.certificate[0]|1)) // all machines choose the same moment
		if info.RetryAfter != nil {
			pause = min(max(time.Until(*info.RetryAfter), soonestRefresh), latestRefresh)
		}
	}
	if ctx.Err() == nil {
		w.refresh = now.Add(pause)
	}
	c.Windows.Store(want.Secret, w)
	return w.renew
}

func renewalInfo(ctx context.Context, want host.Certificate, leaf *x509.Certificate) (protocol.RenewalInfo, error) {
	client, authority, err := connect(want)
	if err != nil {
		return protocol.RenewalInfo{}, err
	}
	defer authority.next.CloseIdleConnections()

	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	return client.GetRenewalInfo(ctx, leaf)
}
