package legacy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
)

func (t *translation) site(name string) {
	for _, route := range t.Fields.Keys("spec.routes") {
		t.route(api.Child("spec.routes", route))
	}

	certificate, key := t.Fields.String("spec.tls.certificate"), t.Fields.String("spec.tls.key")
	if certificate == "" || key == "" || t.Fields.Has("spec.tls.secret") {
		return
	}
	secret := strings.TrimRight(name[:min(len(name), 59)], "-") + "-tls"
	delete(t.Fields, "spec.tls.key")
	t.move("spec.tls.certificate", "spec.tls.secret", api.Str(secret))
	t.note("tls.certificate and tls.key are now tls: {secret: %s}; store the certificate, and each renewal, with "+
		"`cat %s %s | peer secret set %[1]s pem` in the site's namespace", secret, certificate, key)
}

// share is a service's part of the requests of a route.
type share struct {
	service string
	weight  int64
}

// route replaces the weighted services of a route. The heaviest becomes its target, and the others its split.
func (t *translation) route(at string) {
	shares, total := t.shares(at + ".services")
	port := int64(80)
	if t.Fields.Has(at + ".port") {
		port = t.Fields.Int(at + ".port")
	}
	if total == 0 || port < 1 || port > 65535 || t.Fields.Has(at+".to") {
		return
	}

	to := fmt.Sprintf("%s:%d", shares[0].service, port)
	t.move(api.Child(at+".services", shares[0].service), at+".to", api.Str(to))
	delete(t.Fields, at+".port")
	if !t.Fields.Has(at + ".path") {
		t.Fields[at+".path"] = api.Str("/")
	}

	var split []string
	left := int64(99) // the target keeps at least one percent
	for _, s := range shares[1:] {
		percent := min(percentOf(s.weight, total), left)
		left -= percent
		t.move(api.Child(at+".services", s.service), api.Child(at+".split", s.service), api.Int(percent))
		split = append(split, fmt.Sprintf("%s: %d", s.service, percent))
	}
	if len(split) > 0 {
		to += ", split: {" + strings.Join(split, ", ") + "}"
	}
	t.note("services and port of %s are now to: %s", strings.TrimPrefix(at, "spec."), to)
}

// maxWeight is the greatest weight that release d3bf48a accepted.
const maxWeight = 1000

// shares returns the services below a path, the heaviest first, and their total weight. That is 0 if a weight is invalid.
func (t *translation) shares(at string) (list []share, total int64) {
	for _, service := range t.Fields.Keys(at) {
		path := api.Child(at, service)
		weight := t.Fields.Int(path)
		if weight < 0 || weight > maxWeight || (weight == 0 && t.Fields[path] != "0") {
			return nil, 0
		}
		list = append(list, share{service, weight})
		total += weight
	}
	slices.SortStableFunc(list, func(a, b share) int { return cmp.Compare(b.weight, a.weight) })
	return list, total
}

// percentOf rounds a weight to the nearest percent. A service that had requests keeps some.
func percentOf(weight, total int64) int64 {
	if weight == 0 {
		return 0
	}
	return max((100*weight+total/2)/total, 1)
}
