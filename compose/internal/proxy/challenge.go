package proxy

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/kinds/host"
)

// A site uses Let's Encrypt, which the person chooses with the address for certificates. So of a resolver of Traefik, only its challenge
// counts. The settings about propagation can't matter, since a site waits until the zone's name servers have its record.

// challenge returns the DNS challenge of a resolver. A router without one gets a certificate that the proxy has for others, such as a
// wildcard, so any resolver with such a challenge counts for it.
func (t *Traefik) challenge(resolver string) Challenge {
	names := []string{strings.ToLower(resolver)}
	if resolver == "" {
		names = t.static.Names("certificatesresolvers")
	}
	section := func(name string) string { return "certificatesresolvers." + name + ".acme.dnschallenge" }
	i := slices.IndexFunc(names, func(name string) bool { return t.static.Enabled(section(name)) })
	if i < 0 {
		return Challenge{}
	}

	settings := t.static.Below(section(names[i]))
	c := t.container.legoChallenge(settings["provider"])
	c.Resolvers = List(settings["resolvers"])
	return c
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
