package facts

import (
	"context"
	"crypto/tls"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/feature/diagnose/rules/traffic"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/kinds/secret"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle/finding"
)

// checkSites reports why this machine does not serve its sites, and the certificates and passwords that are of no use.
func (t *Traffic) checkSites(ctx context.Context) ([]finding.Finding, error) {
	_, report := t.Proxy.Health()
	sites := t.Proxy.Sites()
	var list []traffic.Setup
	if len(sites) > 0 && report.Failed != "" {
		list = append(list, traffic.Setup{Site: sitekind.All(), NotServed: report.Failed, Holder: t.portHolder(ctx, 80)})
	}

	holdsHTTPS := sync.OnceValue(func() traffic.PortHolder { return t.portHolder(ctx, 443) })
	for _, s := range sites {
		setup := setupOf(s)
		if (s.TLS.On() || s.TLS.Passthrough) && report.NoHTTPS != "" {
			setup.NotServed, setup.Holder = report.NoHTTPS, holdsHTTPS()
		}
		list = append(list, setup)
	}
	return traffic.SetupRules.Judge(list...), nil
}

func setupOf(s sites.Site) traffic.Setup {
	setup := traffic.Setup{
		Site: s.Key, Hosts: s.Hosts, Now: time.Now(), Secret: secret.Key(s.Namespace, s.TLS.Secret), Unusable: unusableUsers(s),
	}
	if s.TLS.PEM == "" {
		return setup // if it needs one, a step of the site says so
	}

	pair, err := tls.X509KeyPair([]byte(s.TLS.PEM), []byte(s.TLS.PEM))
	if err != nil {
		setup.Unreadable = err.Error()
	}
	setup.Certificate = pair.Leaf
	return setup
}

func unusableUsers(s sites.Site) (list []traffic.User) {
	seen := map[string]bool{}
	for _, r := range s.Routes {
		if r.Options == nil || r.Options.Basic == nil || seen[r.Options.Basic.Secret] {
			continue
		}

		users, key := r.Options.Basic.Users, secret.Key(s.Namespace, r.Options.Basic.Secret)
		seen[key.Name] = true
		for _, user := range slices.Sorted(maps.Keys(users)) {
			if stored := routing.Stored(user, users[user]); routing.IsHash(stored) && !routing.IsUsableHash(stored) {
				list = append(list, traffic.User{Secret: key, Name: user, HasLines: strings.Contains(stored, ":")})
			}
		}
	}
	return list
}
