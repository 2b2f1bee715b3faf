package compose

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
)

// A site that proves its host by DNS gets a copy of the proxy's login. Unlike other secrets, the copy has a line in the inventory. So
// forks leave it out and `down -v` finds it, also after its host has left the files. No apply deletes it, since that takes a consent.

// challengeSecret returns the key of the secret with which the site for a host logs in to its DNS provider.
func challengeSecret(namespace, host string) api.Key {
	return secret.Key(namespace, nameOf(siteKey(namespace, host).Name+"-dns"))
}

// carryChallenge lets a site prove its host with DNS records, if its proxy does.
func (p *conversion) carryChallenge(at servedHost, f api.Fields, c proxy.Challenge) {
	p.lose(at, c.Lost)
	if c.Provider == "" {
		return
	}

	f[groupChallenge+".provider"] = api.Str(c.Provider)
	if c.Server != "" {
		f[groupChallenge+".server"] = api.Str(c.Server)
	}
	if resolvers := p.usableResolvers(at, c.Resolvers); len(resolvers) > 0 {
		f[groupChallenge+".resolvers"] = api.List(resolvers...)
	}
	if len(c.Login) > 0 {
		f[groupChallenge+".secret"] = api.Str(challengeSecret(p.Namespace, at.host).Name)
		p.copyLogin(at, c.Login)
	}
}

// usableResolvers returns the resolvers that are IP addresses, and reports the others.
func (p *conversion) usableResolvers(at servedHost, resolvers []string) (usable []string) {
	for _, text := range resolvers {
		address, _ := netip.ParseAddr(text)
		withPort, _ := netip.ParseAddrPort(text)
		if address.IsValid() || withPort.IsValid() {
			usable = append(usable, text)
		} else {
			at.omit(p, "the DNS challenge for %s does without the resolver %s; write its IP address", at.host, text)
		}
	}
	return usable
}

// copyLogin adds the secret for the DNS challenge of a host, unless the files lack one of its values.
func (p *conversion) copyLogin(at servedHost, login map[string]string) {
	values := api.Fields{}
	for _, name := range slices.Sorted(maps.Keys(login)) {
		value := p.vars.reveal(login[name])
		if value == "" || reference.MatchString(value) { // the variable is not set
			at.lacking = name
			break
		}
		values[api.Child(secret.Values, name)] = api.Str(value)
	}

	at.hasLogin = true
	p.served = append(p.served, at)
	if at.lacking == "" {
		maps.Copy(p.object(challengeSecret(p.Namespace, at.host), "the DNS challenge for "+at.host), values)
	}
}

// isCopiedLogin reports whether a key is that of the secret for a converted DNS challenge.
func (p *Project) isCopiedLogin(key api.Key) bool {
	return slices.ContainsFunc(p.served, func(s servedHost) bool { return s.hasLogin && challengeSecret(p.Namespace, s.host) == key })
}

// settleLogins removes the copies that the apply does not need. If the files lack a value of another, the cluster must have the secret.
func (p *Project) settleLogins(ctx context.Context, c Cluster) error {
	namespace, _ := get(ctx, c, fork.Key(p.Namespace)) // as in visible
	_, isFork := fork.Read(p.Namespace, namespace.GetFields())

	for _, s := range p.served {
		key := challengeSecret(p.Namespace, s.host)
		switch {
		case !s.hasLogin:
		case isFork || p.isBeside(key) || p.Objects[siteKey(p.Namespace, s.host)] == nil: // a fork's sites have no DNS challenge
			delete(p.Objects, key)
		case s.lacking == "":
			p.note("%s has the proxy's login for DNS, with which the site of %s gets its certificate", key, s.host)
		default:
			stored, err := get(ctx, c, key)
			if err != nil {
				return err
			}
			if stored == nil {
				return fmt.Errorf("%s: the proxy proves %s by a DNS challenge, and its files lack a %s that a site can use; give it to "+
					"the proxy's service, or run `peer secret set %s/%s %[3]s`", s.place(), s.host, s.lacking, key.Namespace, key.Name)
			}
		}
	}
	return nil
}

// noteUnusedLogin reports the copy of a login, unless a site of the apply or one of some others uses it.
func (w *withdrawal) noteUnusedLogin(key api.Key, others map[api.Key]api.Fields) {
	sites := maps.Clone(others)
	maps.Copy(sites, w.Objects)

	isUsed := w.isBeside(key)
	for user, f := range sites {
		isUsed = isUsed || (site.Is(user) && slices.Contains(site.Kind().Sources(user.Namespace, f), key))
	}
	if !isUsed {
		w.note("%s has a login for DNS that no site uses; `peer delete %[1]s` deletes it", key)
	}
	delete(w.staying, key)
}
