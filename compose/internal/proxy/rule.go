package proxy

import (
	"cmp"
	"slices"
	"strings"
)

// Rule is the rule of a router of Traefik.
type Rule struct{ root node }

// ParseRule reads a rule. An invalid one has no scopes, and may match any request.
func ParseRule(text string) Rule { return Rule{parse(text)} }

// Scope is the requests for a host whose paths begin with a prefix. An empty field stands for all.
type Scope struct{ Host, Prefix string }

// maxScopes bounds the scopes of a rule, which each && may multiply.
const maxScopes = 1000

// Scopes returns exactly the requests that a rule for HTTP matches. It returns nil if hosts and prefixes can't express them.
func (r Rule) Scopes() []Scope { return r.scopesBy("host") }

// ServerNames returns the hosts of a rule for TLS, or nil if it is no plain choice of hosts.
func (r Rule) ServerNames() (hosts []string) {
	for _, s := range r.scopesBy("hostsni") {
		if s.Prefix != "" || strings.Contains(s.Host, "*") {
			return nil
		}
		hosts = append(hosts, s.Host)
	}
	return hosts
}

func (r Rule) scopesBy(hostMatcher string) []Scope {
	list, ok := r.root.scopes(hostMatcher)
	if !ok || slices.ContainsFunc(list, func(s Scope) bool { return s.Host == "" }) {
		return nil
	}
	return list
}

// scopes returns the disjunctive normal form of an expression.
func (n node) scopes(hostMatcher string) (list []Scope, ok bool) {
	switch n.name {
	case hostMatcher:
		for _, host := range n.hosts() {
			list = append(list, Scope{Host: host})
		}
		return list, true
	case "pathprefix":
		for _, prefix := range n.args {
			list = append(list, Scope{Prefix: strings.TrimSpace(prefix)})
		}
		return list, !slices.Contains(list, Scope{}) // as with a variable that is not set
	case opAnd, opOr:
		left, leftOK := n.operands[0].scopes(hostMatcher)
		right, rightOK := n.operands[1].scopes(hostMatcher)
		if !leftOK || !rightOK || len(left)*len(right) > maxScopes {
			return nil, false
		}
		if n.name == opOr {
			return append(left, right...), true
		}
		return intersect(left, right), true
	}
	return nil, false
}

func intersect(left, right []Scope) (list []Scope) {
	for _, a := range left {
		for _, b := range right {
			both := Scope{Host: cmp.Or(a.Host, b.Host), Prefix: max(a.Prefix, b.Prefix)}
			if (b.Host == "" || b.Host == both.Host) && strings.HasPrefix(both.Prefix, min(a.Prefix, b.Prefix)) {
				list = append(list, both)
			}
		}
	}
	return list
}

// hosts returns the arguments of a call as host names.
func (n node) hosts() (list []string) {
	for _, arg := range n.args {
		if host := strings.ToLower(strings.TrimSpace(arg)); host != "" {
			list = append(list, host)
		}
	}
	return list
}

// HasCutHost reports whether a rule names a host that [IsCut].
func (r Rule) HasCutHost() (found bool) {
	r.root.walk(false, func(call node, _ bool) {
		if call.name == "host" || call.name == "hostsni" {
			found = found || slices.ContainsFunc(call.args, IsCut)
		}
	})
	return found
}

// IsCut reports whether a host is empty or ends with a dot, as if a variable were not set.
func IsCut(host string) bool {
	host = strings.TrimSpace(host)
	return host == "" || strings.HasSuffix(host, ".")
}

// Hosts returns all hosts that a rule names.
func (r Rule) Hosts() (list []string) {
	r.root.walk(false, func(call node, _ bool) {
		if call.name == "host" || call.name == "hostsni" {
			list = append(list, call.hosts()...)
		}
	})
	return list
}

// ExcludesVisitors reports whether a rule is for all visitors but some.
func (r Rule) ExcludesVisitors() (found bool) {
	r.root.walk(false, func(call node, negated bool) {
		found = found || (negated && (call.name == "clientip" || strings.HasPrefix(call.name, "header")))
	})
	return found
}

// IsForSomePaths reports whether a rule names paths. The root and the well-known ones don't count, since they are public by design.
func (r Rule) IsForSomePaths() (found bool) {
	isPrivate := func(path string) bool { return path != "/" && !strings.Contains(path, ".well-known") }
	r.root.walk(false, func(call node, _ bool) {
		found = found || (strings.HasPrefix(call.name, "path") && slices.ContainsFunc(call.args, isPrivate))
	})
	return found
}
