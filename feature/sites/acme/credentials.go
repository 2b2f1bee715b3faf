package acme

import (
	"context"
	"encoding/base64"
	"strings"

	protocol "github.com/mholt/acmez/v3/acme"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/acme/internal/dns01"
	"starling.dev/starling/kinds/host"
)

// credentials are the values of the secrets that a site names for its orders.
type credentials struct {
	binding  protocol.EAB // zero without one
	token    string       // for Cloudflare
	key      dns01.TSIG
	user     string // for a webhook, as is password
	password string
}

// credentials reads the secrets. If a value is missing or malformed, the error has the code [api.ValueMissing].
func (c Client) credentials(ctx context.Context, want host.Certificate) (login credentials, err error) {
	r := valueReader{secrets: c.Secrets, secret: want.Secret, user: "the order"}
	var binding protocol.EAB
	if want.EABSecret != "" {
		r.secret.Name = want.EABSecret
		binding.KeyID = r.required(ctx, "keyID")
		binding.MACKey = base64.RawURLEncoding.EncodeToString(r.binary(ctx, "hmacKey"))
	}

	r.secret.Name = want.DNS.Secret
	login = r.dnsLogin(ctx, want.DNS.Provider)
	login.binding = binding
	return login, r.err
}

// dnsLogin reads the credentials of a DNS provider.
func (r *valueReader) dnsLogin(ctx context.Context, provider string) (login credentials) {
	switch {
	case provider == host.DNSCloudflare:
		login.token = r.required(ctx, "token")
	case provider == host.DNSRFC2136:
		login.key = dns01.TSIG{Name: r.required(ctx, "keyName"), Key: r.binary(ctx, "key"), Algorithm: r.optional(ctx, "algorithm")}
		if !login.key.KnownAlgorithm() {
			r.fail("the value algorithm of %s must be hmac-sha1, hmac-sha224, hmac-sha256, hmac-sha384 or hmac-sha512", r.secret)
		}
	case r.secret.Name != "":
		login.user, login.password = r.required(ctx, "username"), r.required(ctx, "password")
	}
	return login
}

// valueReader reads values of a secret, and keeps the first error. No error quotes a value.
type valueReader struct {
	secrets Secrets
	secret  api.Key
	user    string // of the values, for errors
	err     error
}

func (r *valueReader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = api.Errorf(api.ValueMissing, format, args...)
	}
}

func (r *valueReader) optional(ctx context.Context, name string) (value string) {
	if r.err == nil {
		value, r.err = r.secrets.Get(ctx, r.secret, name)
	}
	return strings.TrimSpace(value)
}

func (r *valueReader) required(ctx context.Context, name string) string {
	value := r.optional(ctx, name)
	if value == "" {
		r.fail("%s needs the value %s of %s, which does not exist", r.user, name, r.secret)
	}
	return value
}

// binary decodes a value in either alphabet of base64, with or without padding.
func (r *valueReader) binary(ctx context.Context, name string) []byte {
	raw, err := base64.RawURLEncoding.DecodeString(strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(r.required(ctx, name)))
	if err != nil || len(raw) == 0 {
		r.fail("the value %s of %s must be a key in base64", name, r.secret)
	}
	return raw
}
