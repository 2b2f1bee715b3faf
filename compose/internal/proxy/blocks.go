package proxy

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

var (
	// CaddyBlock matches the label with a block's addresses. [ResolveCaddy] adds the name of a matcher for the block of one handle.
	CaddyBlock = lazy.Regexp(`^caddy(_\d+)?(@[^.]+)?$`)
	// afterHandle matches the directives that get no request which a handle has answered, by Caddy's order of directives.
	afterHandle = lazy.Regexp(`^(abort|error|file_server|handle_errors|php_fastcgi|respond|reverse_proxy)$`)
	plainHost   = lazy.Regexp(`^[a-z0-9-]+(\.[a-z0-9-]+)+$`)
)

// block is a block of caddy-docker-proxy in the labels of a service.
type block struct {
	service, label string
	directive
}

// ResolveCaddy rewrites the blocks in the labels of all services, as Caddy reads them: variables and imports are replaced, and snippets
// are gone. A handle for some hosts of a wildcard becomes a block for these hosts. A block that needs none of this keeps its labels.
// It returns the global options.
func ResolveCaddy(caddies []*Caddy, services map[string]Settings) CaddyOptions {
	known := snippets{}
	var global []directive
	isKnown := len(caddies) > 0 // the proxy usually has a block for the wildcard too, with guards for all its hosts
	for _, c := range caddies {
		base, isPlain := parseCaddyfile(c.base)
		isKnown = isKnown && isPlain
		for _, d := range base {
			if !known.define("", d.name, d.block) && d.name == "" {
				global = append(global, d.block...)
			}
		}
	}

	written := blocksOf(services)
	var sites []block
	for _, b := range written {
		b.directive = b.mapped(func(text string) string { return withVariables(caddies, text) })
		switch {
		case known.define(b.service, b.args, b.block):
			b.removeFrom(services)
		case b.args == "":
			global = append(global, b.block...)
		default:
			sites = append(sites, b)
		}
	}
	for i, b := range sites {
		sites[i].block = (&importer{snippets: known, service: b.service}).expand(b.block, 0)
	}

	wildcards, splits := map[string]*wildcard{}, isKnown && !slices.ContainsFunc(global, reordersHandles)
	for _, b := range sites {
		parts := []block{b}
		if splits {
			if wildcards[b.args] == nil {
				wildcards[b.args] = new(wildcardOf(b.args, sites))
			}
			parts = b.split(wildcards[b.args])
		}
		if len(parts) != 1 || !slices.ContainsFunc(written, parts[0].equal) {
			b.removeFrom(services)
			for _, part := range parts {
				part.addTo(services[b.service], part.label)
			}
		}
	}
	return CaddyOptions{caddies, global}
}

// blocksOf returns the blocks in the labels. It drops the labels that only look like those of [ResolveCaddy], as Caddy does.
func blocksOf(services map[string]Settings) (list []block) {
	for _, service := range slices.Sorted(maps.Keys(services)) {
		labels, seen := services[service], map[string]bool{}
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			label, _, _ := strings.Cut(key, ".")
			switch {
			case seen[label] || !CaddyBlock().MatchString(label):
			case strings.Contains(label, "@"):
				delete(labels, key)
			default:
				seen[label] = true
				list = append(list, block{service, label, directive{args: labels[label], block: directivesOf(labels.Below(label), 0)}})
			}
		}
	}
	return list
}

func (b block) equal(other block) bool {
	return b.service == other.service && b.label == other.label && b.directive.equal(other.directive)
}

func (b block) removeFrom(services map[string]Settings) {
	maps.DeleteFunc(services[b.service], func(key, _ string) bool { return strings.HasPrefix(key+".", b.label+".") })
}

// reordersHandles reports whether a global option may let a directive answer before a handle.
func reordersHandles(d directive) bool {
	name, _, _ := strings.Cut(d.args, " ")
	return d.name == "order" && (name == "handle" || afterHandle().MatchString(name))
}

// split returns a block for each handle that is for some hosts of the block's wildcard, and one with the rest, if there is any. Caddy
// merges the blocks for a wildcard, so each new one gets all their directives that may come before its handle.
func (b block) split(w *wildcard) (parts []block) {
	rest := b
	rest.block = nil

	for _, d := range b.block {
		hosts := w.hostsOf(d)
		if hosts == nil {
			rest.block = append(rest.block, d)
			continue
		}

		label := b.label + strings.ReplaceAll(d.args, ".", "-")
		if i := slices.IndexFunc(parts, func(part block) bool { return part.label == label }); i >= 0 {
			parts[i].block = append(parts[i].block, directive{name: "handle", block: d.block}) // only one of the two gets the requests
			continue
		}
		parts = append(parts, block{b.service, label, directive{args: strings.Join(hosts, " "), block: slices.Concat(w.before(), d.block)}})
	}

	if len(parts) == 0 || slices.ContainsFunc(rest.block, func(d directive) bool { return w.matchers[d.name] == nil }) {
		parts = append(parts, rest)
	}
	return parts
}

// wildcard is the block that Caddy makes of all those for one wildcard.
type wildcard struct {
	scheme string
	merged []directive
	// matchers holds the hosts of the named matchers that ask for nothing else, if no other matcher or block has one of these hosts.
	matchers map[string][]string
}

// wildcardOf returns the wildcard for the addresses of a block. It is empty unless they are one wildcard.
func wildcardOf(addresses string, all []block) (w wildcard) {
	scheme, domain, _ := strings.Cut(addresses, "*.")
	if !slices.Contains([]string{"", "http://", "https://"}, scheme) || !plainHost().MatchString("any."+domain) {
		return w
	}

	claims := map[string]int{} // by the name of a host or a matcher
	for _, other := range all {
		var hosts []string
		for _, address := range List(other.args) {
			hosts = append(hosts, CaddyHost(address))
			claims[CaddyHost(address)]++
		}
		for _, d := range other.block {
			if slices.Contains(hosts, "*."+domain) && !slices.ContainsFunc(w.merged, d.equal) {
				w.merged = append(w.merged, d)
			}
		}
	}

	w.scheme, w.matchers = scheme, map[string][]string{}
	for _, d := range w.merged {
		claims[d.name]++
		for _, host := range hostsOfMatcher(d) {
			claims[host]++
		}
	}

	isForeign := func(host string) bool {
		_, parent, _ := strings.Cut(host, ".")
		return parent != domain || !plainHost().MatchString(host) || claims[host] > 1
	}
	for _, d := range w.merged {
		if hosts := hostsOfMatcher(d); hosts != nil && claims[d.name] == 1 && !slices.ContainsFunc(hosts, isForeign) {
			w.matchers[d.name] = hosts
		}
	}
	return w
}

// hostsOfMatcher returns the hosts of a named matcher that asks for nothing else, or nil.
func hostsOfMatcher(d directive) []string {
	condition := directiveOf(strings.Fields(d.args))
	condition.block = d.block
	if d.args == "" && len(d.block) == 1 {
		condition = d.block[0]
	}
	if !strings.HasPrefix(d.name, "@") || condition.name != "host" || condition.args == "" || len(condition.block) > 0 {
		return nil
	}
	return strings.Fields(strings.ToLower(condition.args))
}

// hostsOf returns the addresses for which a directive is the handle, or nil.
func (w wildcard) hostsOf(d directive) (addresses []string) {
	if d.name != "handle" {
		return nil
	}
	for _, host := range w.matchers[d.args] {
		addresses = append(addresses, w.scheme+host)
	}
	return addresses
}

// before returns the directives that may apply to a request before the handle for its host does. A handle without a matcher comes last.
func (w wildcard) before() []directive {
	return slices.DeleteFunc(slices.Clone(w.merged), func(d directive) bool {
		return w.matchers[d.name] != nil || w.hostsOf(d) != nil || afterHandle().MatchString(d.name) || (d.name == "handle" && d.args == "")
	})
}
