package proxy

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/host"
)

// A site uses Let's Encrypt, which the person chooses with the address for certificates. So of a resolver of Traefik, only its challenge
// counts. The settings about propagation can't matter, since a site waits until the zone's name servers have its record.

// Settings of a router, an entry point or a store of certificates.
var (
	resolverSetting = lazy.Regexp(`(?i)\.(tls\.cert|defaultgeneratedcert\.)resolver$`)
	domainSetting   = lazy.Regexp(`(?i)\.(tls\.domains|defaultgeneratedcert\.domain)`)
)

// challenge returns the DNS challenge of a resolver, for a router to a container. A router without a resolver gets a certificate that
// the proxy has for others, such as a wildcard, so any resolver in use counts for it.
func (t *Traefik) challenge(resolver string, to Container) Challenge {
	names, wildcards := t.orders(to)
	if resolver != "" {
		names = []string{strings.ToLower(resolver)}
	}

	var fallback Challenge
	for _, name := range names {
		acme := t.static.Below("certificatesresolvers." + name + ".acme")
		provider := acme["dnschallenge.provider"]
		if provider == "" || !acme.Enabled("dnschallenge") {
			continue
		}

		c := t.container.legoChallenge(provider)
		c.Resolvers = List(acme["dnschallenge.resolvers"])
		if !acme.Enabled("tlschallenge") && acme["httpchallenge.entrypoint"] == "" {
			return c
		}
		fallback = c
		fallback.isFallback, fallback.wildcards = true, wildcards
	}
	return fallback
}

// orders returns the resolvers that anything names, sorted, and the wildcards among the domains of certificates. It reads the proxy's
// settings, and the labels in its project and in that of a container.
func (t *Traefik) orders(to Container) (resolvers, wildcards []string) {
	sources := []Settings{t.static, t.Files}
	for _, c := range []Container{t.container, to} {
		if c.Project == nil {
			continue
		}
		for _, s := range c.Project.AllServices() {
			sources = append(sources, Settings(s.Labels))
			if s.Deploy != nil {
				sources = append(sources, Settings(s.Deploy.Labels))
			}
		}
	}

	for _, settings := range sources {
		for key, value := range settings {
			switch {
			case resolverSetting().MatchString(key):
				resolvers = append(resolvers, strings.ToLower(value))
			case domainSetting().MatchString(key):
				wildcards = append(wildcards, List(value)...)
			}
		}
	}
	slices.Sort(resolvers)
	return resolvers, slices.DeleteFunc(wildcards, func(domain string) bool { return !strings.HasPrefix(domain, "*.") })
}

// legoChallenge reads the variables of a provider of lego, the library with which Traefik orders certificates.
func (c Container) legoChallenge(provider string) Challenge {
	switch provider {
	case "cloudflare":
		token := c.legoVariable("CLOUDFLARE_DNS_API_TOKEN", "CF_DNS_API_TOKEN")
		if forZones := c.legoVariable("CLOUDFLARE_ZONE_API_TOKEN", "CF_ZONE_API_TOKEN"); forZones != "" && forZones != token {
			token = "" // a site needs one token with both rights
		}
		return Challenge{Provider: host.DNSCloudflare, Login: map[string]string{"token": token}}

	case "rfc2136", "dnsupdate":
		get := func(name string) string { return c.legoVariable("DNSUPDATE_"+name, "RFC2136_"+name) }
		algorithm := strings.TrimSuffix(cmp.Or(get("TSIG_ALGORITHM"), "hmac-sha1"), ".")
		login := map[string]string{"keyName": get("TSIG_KEY"), "key": get("TSIG_SECRET"), "algorithm": algorithm}
		return Challenge{Provider: host.DNSRFC2136, Server: get("NAMESERVER"), Login: login}

	case "httpreq":
		if c.legoVariable("HTTPREQ_MODE") == "RAW" {
			return lostChallenge("HTTPREQ_MODE=RAW")
		}
		webhook := Challenge{Provider: host.DNSWebhook, Server: c.legoVariable("HTTPREQ_ENDPOINT")}
		if user := c.legoVariable("HTTPREQ_USERNAME"); user != "" {
			webhook.Login = map[string]string{"username": user, "password": c.legoVariable("HTTPREQ_PASSWORD")}
		}
		return webhook
	}
	return lostChallenge("the provider " + provider)
}

// legoVariable returns the first of some variables that has a value, or a file with one in NAME_FILE.
func (c Container) legoVariable(names ...string) (value string) {
	for _, name := range names {
		value = cmp.Or(value, c.variable(name))
		if file := c.variable(name + "_FILE"); value == "" && file != "" {
			text, _ := c.readFile(file) // the value is then lacking
			value = strings.TrimSpace(text)
		}
	}
	return value
}
