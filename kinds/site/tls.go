package site

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

const (
	fieldEABSecret    = "spec.tls.acme.eabSecret"
	groupDNS          = "spec.tls.acme.dns"
	fieldDNSProvider  = groupDNS + ".provider"
	fieldDNSSecret    = groupDNS + ".secret"
	fieldDNSServer    = groupDNS + ".server"
	fieldDNSResolvers = groupDNS + ".resolvers"
)

// tlsFields returns the fields that concern a site's certificate.
func tlsFields() []api.Field {
	return []api.Field{
		{Path: "spec.tls.secret", Type: api.TypeString,
			Doc: "A secret of the same namespace. Its value pem holds the certificate, its chain and its key."},
		{Path: "spec.tls.acme.email", Type: api.TypeString,
			Doc: "The email address of an account with a certificate authority, which then issues the site's certificate. " +
				"All machines share it, in the secret NAME-acme. Without dns, the hosts must reach the machines on port 80. " +
				"Setting this accepts the authority's terms."},
		{Path: "spec.tls.acme.directory", Type: api.TypeString, Default: `"https://acme-v02.api.letsencrypt.org/directory"`,
			Doc: "The certificate authority's directory URL (RFC 8555)."},
		{Path: "spec.tls.acme.trust", Type: api.TypeString,
			Doc: "The absolute path of a PEM file on every machine, with the root certificate that verifies the authority's server. By default, the system's roots."},
		{Path: fieldEABSecret, Type: api.TypeString,
			Doc: "A secret of the same namespace, for an authority that requires an external account binding. Its values are keyID and " +
				"hmacKey. One binding serves all sites. Keep it secret after its use, since the account's key derives from it."},
		{Path: fieldDNSProvider, Type: api.TypeString,
			Enum: []string{host.DNSCloudflare, host.DNSRFC2136, host.DNSWebhook},
			Doc:  "How the machines add records to the zones of the hosts."},
		{Path: fieldDNSSecret, Type: api.TypeString,
			Doc: "A secret of the same namespace. Its values are token for cloudflare; keyName, key and optionally algorithm for rfc2136; " +
				"username and password for a webhook that needs them. The key is a TSIG key in base64, by default for hmac-sha256."},
		{Path: fieldDNSServer, Type: api.TypeString, Spell: spellAddress,
			Doc: "For rfc2136, the zone's primary server, as in ns1.example.com or 192.0.2.1:5353. " +
				"For webhook, its URL, which may leave out https://. A webhook gets POST URL/present and URL/cleanup, with fqdn and " +
				"value in JSON, and must keep the name's other values. Setting this or resolvers takes the role privileged, as does a " +
				"new host for a webhook without a secret."},
		{Path: fieldDNSResolvers, Type: api.TypeStrings,
			Doc: "The addresses of resolvers that see the zones as the authority does. By default, those of the machine."},

		{Path: fieldExpires, Type: api.TypeTime, Owner: LoopSites,
			Doc: "When the certificate from the authority expires. It is renewed after two thirds of its life, or earlier if the " +
				"authority asks. A covered host that fails holds up the renewal until a sixth of the life is left, and new hosts for " +
				"a day. To end the wait, remove it from hosts."},
	}
}

func tlsGroups() []api.Group {
	return []api.Group{
		{Path: "spec.tls", Doc: "The source of the site's certificate: a secret, or a certificate authority (acme). With it, HTTP requests are redirected to HTTPS; without it, the site has only HTTP."},
		{Path: "spec.tls.acme", Doc: "An account with a certificate authority."},
		{Path: groupDNS, Doc: "Proves control of the hosts with DNS records, in place of port 80. Wildcards need it. " +
			"The zone's name servers must have a record within 3m. A CNAME is followed, unless it is a wildcard."},
	}
}

func tlsRules(f api.Fields, add api.Report) {
	hasDNS := slices.ContainsFunc([]string{fieldDNSProvider, fieldDNSSecret, fieldDNSServer, fieldDNSResolvers}, f.Has)
	byPort80 := f.Has("spec.tls.acme.email") && !hasDNS
	for _, h := range f.Strings("spec.hosts") {
		if name, wildcard := strings.CutPrefix(h, "*."); wildcard && isHostName(name) && byPort80 {
			add("spec.hosts", "acme can't get a certificate for the wildcard %q on port 80; set tls.acme.dns, or list the hosts", h)
		}
	}
	switch {
	case f.Has("spec.tls.secret") && f.Has("spec.tls.acme.email"):
		add("spec.tls", "tls has both a secret and acme; choose one")
	case (f.Has("spec.tls.acme.trust") || f.Has(fieldEABSecret) || hasDNS) && !f.Has("spec.tls.acme.email"):
		add("spec.tls.acme", "an account needs an email address")
	case f.Has("spec.tls.acme.email") && len(f.Strings("spec.hosts")) == 0:
		add("spec.hosts", "certificates need host names; set the site's hosts")
	}
	if s := f.String("spec.tls.acme.trust"); f.Has("spec.tls.acme.trust") && !path.IsAbs(s) {
		add("spec.tls.acme.trust", "%q is not an absolute path", s)
	}
	if s := f.String("spec.tls.acme.directory"); f.Has("spec.tls.acme.directory") {
		if u, err := url.Parse(s); err != nil || u.Scheme != "https" || u.Host == "" {
			add("spec.tls.acme.directory", "%q is not an https URL", s)
		}
	}
	for _, field := range []string{fieldEABSecret, fieldDNSSecret} {
		if f.Has(field) && api.CheckName(f.String(field)) != nil { // it may be a credential, so the message does not repeat it
			add(field, "this is not the name of a secret; put the credentials into a secret of the site's namespace, and write its name")
		}
	}
	if hasDNS {
		dnsRules(f, add)
	}
}

func dnsRules(f api.Fields, add api.Report) {
	provider, server := f.String(fieldDNSProvider), dnsServer(f)
	switch {
	case provider == "":
		add(fieldDNSProvider, "dns needs a provider: cloudflare, rfc2136 or webhook")
	case provider == host.DNSCloudflare && f.Has(fieldDNSServer):
		add(fieldDNSServer, "cloudflare needs no server; remove it")
	case provider == host.DNSRFC2136 && !isServer(server):
		add(fieldDNSServer, "rfc2136 needs the zone's primary server, as in ns1.example.com or 192.0.2.1:5353")
	case provider == host.DNSWebhook && !isWebhook(server):
		add(fieldDNSServer, "webhook needs a URL without a login or a query, as in https://dns.example.com/acme; "+
			"a username and a password belong in the secret")
	}

	if provider == host.DNSCloudflare && !f.Has(fieldDNSSecret) {
		add(fieldDNSSecret, "cloudflare needs a secret with the value token")
	}
	if provider == host.DNSRFC2136 && !f.Has(fieldDNSSecret) {
		add(fieldDNSSecret, "rfc2136 needs a secret with the values keyName and key")
	}
	for _, resolver := range f.Strings(fieldDNSResolvers) {
		if _, err := netip.ParseAddr(withoutPort(resolver)); err != nil {
			add(fieldDNSResolvers, "%q is not an IP address, as in 192.0.2.1 or \"[2001:db8::1]:5353\"", resolver)
		}
	}
}

// dnsServer returns the server of the DNS provider. That of a webhook has a scheme.
func dnsServer(f api.Fields) string {
	server := f.String(fieldDNSServer)
	if f.String(fieldDNSProvider) == host.DNSWebhook && !strings.Contains(server, "://") {
		return "https://" + server
	}
	return server
}

// withoutPort removes a valid port from the end of a server's address.
func withoutPort(server string) string {
	name, port, err := net.SplitHostPort(server)
	if number, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || number == 0 {
		return server
	}
	return name
}

func isServer(server string) bool {
	name := withoutPort(server)
	_, err := netip.ParseAddr(name)
	return err == nil || isHostName(strings.ToLower(strings.TrimSuffix(name, ".")))
}

func isWebhook(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Hostname() != "" && u.User == nil && u.RawQuery == ""
}

// dnsPrivilege returns why an edit takes the right that equals root, or "". The machines reach servers that no pod does, and
// a webhook is called in plain HTTP, too.
func dnsPrivilege(r lifecycle.Edited) string {
	for _, field := range []string{fieldDNSServer, fieldDNSResolvers, fieldRecordsServer} {
		if r.After.Has(field) && r.After[field] != r.Before[field] {
			return fmt.Sprintf("%s makes the machines send requests to the address in %s", r.Key, field)
		}
	}

	// A server without a login serves any user who can make the machines call it. It may ignore a login that is added later.
	if !r.After.Has(fieldDNSServer) || (r.Before.Has(fieldDNSSecret) && r.After.Has(fieldDNSSecret)) {
		return ""
	}
	if r.After.Has(fieldDNSSecret) {
		return fmt.Sprintf("%s adds a login for the server in %s, which had none", r.Key, fieldDNSServer)
	}
	for _, h := range r.After.Strings("spec.hosts") {
		if !slices.Contains(r.Before.Strings("spec.hosts"), h) {
			return fmt.Sprintf("%s gets a certificate for %s through the server in %s, without a login", r.Key, h, fieldDNSServer)
		}
	}
	return ""
}
