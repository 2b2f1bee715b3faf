package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
)

// stored is the content of a certificate's secret.
type stored struct {
	pair      string
	leaf      *x509.Certificate // of pair; nil if that is missing or unreadable
	directory string
	account   string // "" if an earlier release ordered the certificate
	attempt   attempt
}

// attempt has the problems of the last order that left a usable certificate. It is in the secret, so that the backoff outlasts
// restarts and holds for all machines.
type attempt struct {
	Time time.Time `json:"time"`
	// Settings is a digest of the spec and the credentials. The backoff ends when they change.
	Settings string `json:"settings"`
	// Count is the number of orders in a row with these settings in which a host failed. It restarts when another host fails.
	Count    int                `json:"count"`
	Retry    time.Time          `json:"retry"`
	Failed   map[string]failure `json:"failed"`
	Leftover string             `json:"leftover"`
}

// failure says why a host can't be validated, and since when it has failed in every order.
type failure struct {
	Reason string    `json:"reason"`
	Since  time.Time `json:"since"`
}

func (c Client) load(ctx context.Context, secret api.Key) (s stored, err error) {
	var last string
	for name, to := range map[string]*string{
		host.ValuePEM: &s.pair, host.ValueDirectory: &s.directory, host.ValueAccount: &s.account, host.ValueAttempt: &last,
	} {
		if *to, err = c.Secrets.Get(ctx, secret, name); err != nil {
			return s, err
		}
	}

	s.leaf, _ = leafOf(s.pair) // an order replaces an unreadable one
	s.attempt = parseAttempt(last)
	return s, nil
}

func leafOf(pair string) (*x509.Certificate, error) {
	parsed, err := tls.X509KeyPair([]byte(pair), []byte(pair))
	return parsed.Leaf, err
}

// parseAttempt returns the zero value for a text that it can't read.
func parseAttempt(text string) (a attempt) {
	if json.Unmarshal([]byte(text), &a) != nil || a.Count < 0 {
		return attempt{}
	}
	return a
}

// changes returns the values that turn the old content of the secret into this one.
func (s stored) changes(old stored) map[string]string {
	values := map[string]string{host.ValueAttempt: ""}
	if s.pair != old.pair {
		values[host.ValuePEM], values[host.ValueDirectory], values[host.ValueAccount] = s.pair, s.directory, s.account
	}
	if len(s.attempt.Failed) == 0 {
		values[host.ValueThumbprint] = ""
	}
	if len(s.attempt.Failed) > 0 || s.attempt.Leftover != "" {
		text, _ := json.Marshal(s.attempt) // its types always encode
		values[host.ValueAttempt] = string(text)
	}
	return values
}

// leftoverNotice is how long a record that could not be removed is reported. Nothing checks whether a person has removed it.
const leftoverNotice = 24 * time.Hour

// shortfall returns the problems as a [*host.Shortfall], or nil if there are none.
func (a attempt) shortfall(now time.Time) error {
	s := &host.Shortfall{Hosts: map[string]string{}, Retry: a.Retry}
	for name, f := range a.Failed {
		s.Hosts[name] = f.Reason
	}
	if now.Sub(a.Time) < leftoverNotice {
		s.Leftover = a.Leftover
	}

	if len(s.Hosts) == 0 && s.Leftover == "" {
		return nil
	}
	return s
}

// clip shortens a text from another server to one line that fits into a status.
func clip(text string) string {
	const most = 400
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > most {
		text = text[:most] + "…"
	}
	return strings.ToValidUTF8(text, "")
}
