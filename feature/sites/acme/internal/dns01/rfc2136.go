package dns01

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/miekg/dns"
)

// RFC2136 is a [Provider] that sends signed updates to a zone's primary server, over TCP.
type RFC2136 struct {
	Server string // with or without a port
	Key    TSIG
}

// TSIG is a key that signs updates (RFC 8945).
type TSIG struct {
	Name      string
	Key       []byte
	Algorithm string // by default hmac-sha256
}

func (k TSIG) algorithm() string { return dns.CanonicalName(cmp.Or(k.Algorithm, dns.HmacSHA256)) }

// KnownAlgorithm reports whether updates can be signed with the key's algorithm.
func (k TSIG) KnownAlgorithm() bool {
	return slices.Contains([]string{dns.HmacSHA1, dns.HmacSHA224, dns.HmacSHA256, dns.HmacSHA384, dns.HmacSHA512}, k.algorithm())
}

// Add implements [Provider].
func (p RFC2136) Add(ctx context.Context, r Record) error { return p.update(ctx, r, (*dns.Msg).Insert) }

// Remove implements [Provider].
func (p RFC2136) Remove(ctx context.Context, r Record) error {
	return p.update(ctx, r, (*dns.Msg).Remove)
}

// clockTolerance is the number of seconds by which the server's clock may differ.
const clockTolerance = 300

func (p RFC2136) update(ctx context.Context, r Record, change func(*dns.Msg, []dns.RR)) error {
	header := dns.RR_Header{Name: r.Name, Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: uint32(ttl.Seconds())}
	update := new(dns.Msg).SetUpdate(r.Zone)
	change(update, []dns.RR{&dns.TXT{Hdr: header, Txt: []string{r.Value}}})

	_, err := p.Exchange(ctx, update)
	return err
}

// Exchange signs and sends a query or an update. An answer with another code than NOERROR comes with an error.
func (p RFC2136) Exchange(ctx context.Context, m *dns.Msg) (*dns.Msg, error) {
	key := dns.CanonicalName(p.Key.Name)
	m.SetTsig(key, p.Key.algorithm(), clockTolerance, time.Now().Unix())

	client := dns.Client{Net: "tcp", Timeout: changeTime, TsigSecret: map[string]string{key: base64.StdEncoding.EncodeToString(p.Key.Key)}}
	answer, _, err := client.ExchangeContext(ctx, m, withPort(p.Server))
	if answer == nil || answer.Rcode == dns.RcodeSuccess {
		return answer, err
	}
	return answer, p.refusal(answer)
}

func (p RFC2136) refusal(answer *dns.Msg) error {
	refusal := fmt.Sprintf("%s answers %s", p.Server, dns.RcodeToString[answer.Rcode])
	switch signature := answer.IsTsig(); {
	case signature != nil && signature.Error == dns.RcodeBadTime:
		return errors.New(refusal + " (BADTIME): its clock differs from this machine's")
	case signature != nil && signature.Error != dns.RcodeSuccess:
		return fmt.Errorf("%s (%s): it has no such key, or does not allow it this update", refusal, dns.RcodeToString[int(signature.Error)])
	}
	return errors.New(refusal + ": it must be the zone's primary server, and allow the key this update")
}
