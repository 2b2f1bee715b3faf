package checks

import (
	"crypto/tls"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/internal/spec/routing"
	"starling.dev/starling/kinds/secret"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/netstack/site"
)

const findOther = "find the program that has the port with `ss -lnp 'sport = :80 or sport = :443'`, and stop it or move it to another port"

// Sites reports why this machine does not serve its sites, and the certificates that visitors refuse or soon will.
func Sites(sites []site.Site, report site.Report, now time.Time) (found []*apiv1.Finding) {
	if len(sites) > 0 && report.Failed != "" {
		found = append(found, NoSites(report.Failed, findOther))
	}

	for _, s := range sites {
		if (s.TLS.On() || s.TLS.Passthrough) && report.NoHTTPS != "" {
			f := NoSites(report.NoHTTPS, findOther)
			f.Object.Namespace, f.Object.Name = s.Namespace, s.Name
			found = append(found, f)
		}
		found = append(found, unusablePasswords(s)...)
		if s.TLS.PEM == "" {
			continue // a step of the site says why
		}
		for _, f := range certificate(s, now) {
			f.Object = s.Key
			found = append(found, observe.ForDoctor(f))
		}
	}
	return found
}

// unusablePasswords reports the users of a site whose hashes it can't check.
func unusablePasswords(s site.Site) (found []*apiv1.Finding) {
	seen := map[string]bool{}
	for _, r := range s.Routes {
		if r.Options == nil || r.Options.Basic == nil || seen[r.Options.Basic.Secret] {
			continue
		}

		users, key := r.Options.Basic.Users, secret.Key(s.Namespace, r.Options.Basic.Secret)
		seen[key.Name] = true
		for _, user := range slices.Sorted(maps.Keys(users)) {
			if stored := routing.Stored(user, users[user]); routing.IsHash(stored) && !routing.IsUsableHash(stored) {
				f := unusablePassword(key, user, stored)
				f.Object = s.Key
				found = append(found, observe.ForDoctor(f))
			}
		}
	}
	return found
}

func unusablePassword(users api.Key, user, stored string) finding.Finding {
	f := finding.Finding{
		Code: sitekind.PasswordUnusable, Severity: finding.Warning,
		Sentence: fmt.Sprintf("it never admits %s, whose value in %s is a hash that it can't check", user, users),
		Remedy: finding.Run("Pass the password itself, or a hash of bcrypt with a cost of 14 at most, to %s.",
			fmt.Sprintf("peer secret set %s %s", users, user)),
	}
	if strings.Contains(stored, ":") { // the names in it are a part of the secret, and stay out of the finding
		f.Sentence = fmt.Sprintf("the value %s of %s holds the htpasswd lines of other users, so they can't log in", user, users)
		f.Remedy = finding.Run("Each user needs a value with the user's name. Pass each line to %s, and remove the old value.",
			fmt.Sprintf("peer secret set %s USER", users))
	}
	return f
}

func certificate(s site.Site, now time.Time) []finding.Finding {
	key := secret.Key(s.Namespace, s.TLS.Secret)
	pair, err := tls.X509KeyPair([]byte(s.TLS.PEM), []byte(s.TLS.PEM))
	if err != nil {
		return []finding.Finding{{
			Code: sitekind.CertificateWrong, Severity: finding.Critical, Sentence: "its certificate can't be read: " + err.Error(),
			Remedy: finding.Run("Pass the certificate and its key to %s.", "peer secret set "+key.String()+" pem"),
		}}
	}
	return sitekind.CheckCertificate(pair.Leaf, s.Hosts, key, now)
}

// NoSites returns the finding that this machine serves no site to visitors.
func NoSites(reason, remedy string) *apiv1.Finding {
	return &apiv1.Finding{
		What: "sites", Object: &apiv1.Key{Kind: sitekind.All().Kind}, Code: sitekind.SitesNotServed, Rule: reason, Remedy: remedy,
	}
}
