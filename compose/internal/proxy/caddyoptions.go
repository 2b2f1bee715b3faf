package proxy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/host"
)

var (
	// idleInServers matches the options of Caddy's servers that can't matter to a site.
	idleInServers = lazy.Regexp(`^(` + strings.Join([]string{
		`timeouts|keepalive_\w+|max_header_size|protocols|enable_full_duplex|0rtt`, // they tune the server, and a site has its own limits
		`name|metrics|trace|log_credentials`,                                       // they concern the proxy's own records
		`client_ip_headers|trusted_proxies_(strict|unix)`,                          // they feed client_ip, which no converted directive reads
		`expected_(underscore|dot)_headers`,                                        // a site drops only the aliases of its own headers
		`strict_sni_host`,                                                          // it protects client certificates, whose hosts get no site
	}, "|") + `)$`)
	carriedOption = lazy.Regexp(`\b(trusted_proxies|acme_dns)\b`)
)

// privateRanges is the meaning of Caddy's private_ranges.
var privateRanges = []string{"10.0.0.0/8", "127.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "::1", "fd00::/8"}

// CaddyOptions holds the global options of Caddy. Those that it does not read either match [CaddyListening], or choose an authority,
// or concern the proxy's process, or set up a plugin that acts only through a directive.
type CaddyOptions struct {
	caddies []*Caddy
	global  []directive
}

// value returns an argument, or the variable that it names.
func (o CaddyOptions) value(word string) string {
	word = Unquote(word)
	if name, isVariable := strings.CutPrefix(word, "{env."); isVariable {
		return withVariables(o.caddies, "{$"+name)
	}
	return word
}

// Email returns the address for Let's Encrypt, or "" if there is none, or the options name another authority.
func (o CaddyOptions) Email() (email string) {
	for _, d := range o.global {
		value := o.value(d.args)
		if d.name == "local_certs" || d.name == "cert_issuer" || (d.name == "acme_ca" && value != letsEncrypt) {
			return ""
		}
		if d.name == "email" && isEmail(value) {
			email = cmp.Or(email, value)
		}
	}
	return email
}

// Front returns the settings for the hosts of a block, given its labels.
func (o CaddyOptions) Front(block Settings) Front {
	f := Front{Forwarders: caddyRanges(strings.Fields(block["reverse_proxy.trusted_proxies"]))}
	for _, d := range o.global {
		if d.name == "servers" {
			f = f.with(frontOfServers(d.block))
		}
	}
	for _, c := range o.caddies {
		if _, isPlain := parseCaddyfile(c.base); !isPlain && carriedOption().MatchString(c.base) {
			f.Lost = fmt.Sprintf("the Caddyfile of service %s has %s, and is not understood; write one directive a line",
				c.container.Service.Name, carriedOption().FindString(c.base))
		}
	}

	f.Challenge = o.challenge(directivesOf(block.Below("tls"), 0))
	return f
}

func frontOfServers(options []directive) (f Front) {
	for _, d := range options {
		words := strings.Fields(d.args)
		switch {
		case d.name == "trusted_proxies" && len(words) > 0 && words[0] == "static":
			f.Forwarders = append(f.Forwarders, caddyRanges(words[1:])...)
		case d.name == "trusted_proxies":
			f.Lost = fmt.Sprintf("a site has no counterpart for trusted_proxies %s; list the ranges after static", d.args)
		case !idleInServers().MatchString(d.name):
			f.Lost = fmt.Sprintf("a site has no counterpart for %s of Caddy's servers; remove it if the service can do without", d.name)
		}
	}
	return f
}

func caddyRanges(words []string) (ranges []string) {
	for _, word := range words {
		if word == "private_ranges" {
			ranges = append(ranges, privateRanges...)
		} else {
			ranges = append(ranges, Unquote(word))
		}
	}
	return ranges
}

// challenge returns the DNS challenge of a block, given the directives of its tls.
func (o CaddyOptions) challenge(tls []directive) Challenge {
	dns, isOwn := find(tls, "dns")
	if !isOwn {
		var isGlobal bool
		if dns, isGlobal = find(o.global, "acme_dns"); !isGlobal {
			return Challenge{}
		}
	}
	if dns.args == "" {
		dns, _ = find(o.global, "dns")
	}

	provider, token, _ := strings.Cut(dns.args, " ")
	if provider != "cloudflare" {
		return lostChallenge("the provider " + provider)
	}
	if inBlock, found := find(dns.block, "api_token"); found {
		token = inBlock.args
	}
	token = o.value(strings.TrimSpace(token))
	if _, hasSecond := find(dns.block, "zone_token"); hasSecond || strings.HasPrefix(token, "{") {
		token = "" // a site needs one token with both rights, and replaces no placeholder
	}

	resolvers, _ := find(tls, "resolvers")
	return Challenge{Provider: host.DNSCloudflare, Resolvers: strings.Fields(resolvers.args), Login: map[string]string{"token": token}}
}

// find returns the first directive with a name.
func find(list []directive, name string) (directive, bool) {
	i := slices.IndexFunc(list, func(d directive) bool { return d.name == name })
	if i < 0 {
		return directive{}, false
	}
	return list[i], true
}
