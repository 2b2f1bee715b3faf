package proxy

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/internal/base/lazy"
)

// truth is a value of three-valued logic. "And" is the minimum, and "or" the maximum.
type truth int

const (
	no truth = iota
	maybe
	yes
)

func truthOf(holds bool) truth {
	if holds {
		return yes
	}
	return no
}

var token = lazy.Regexp("`[^`]*`" + `|"(?:[^"\\]|\\.)*"|\w+|&&|\|\||\S`)

// maxTokens bounds the depth of an expression.
const maxTokens = 10_000

// expression evaluates a rule or a constraint of Traefik: calls with strings, which !, &&, || and brackets combine.
type expression struct {
	rest    []string                               // the tokens that are not read yet
	call    func(name string, args []string) truth // the name is in lower case
	invalid bool
}

// evaluate returns maybe if the text is no expression.
func evaluate(text string, call func(name string, args []string) truth) truth {
	e := expression{rest: token().FindAllString(text, maxTokens), call: call}
	e.invalid = len(e.rest) == maxTokens

	result := e.or()
	if e.invalid || len(e.rest) > 0 {
		return maybe
	}
	return result
}

func (e *expression) next() string {
	if len(e.rest) == 0 {
		e.invalid = true
		return ""
	}
	first := e.rest[0]
	e.rest = e.rest[1:]
	return first
}

func (e *expression) accept(want string) bool {
	found := len(e.rest) > 0 && e.rest[0] == want
	if found {
		e.next()
	}
	return found
}

func (e *expression) expect(want string) {
	found := e.accept(want)
	e.invalid = e.invalid || !found
}

func (e *expression) or() truth {
	result := e.and()
	for e.accept("||") {
		result = max(result, e.and())
	}
	return result
}

func (e *expression) and() truth {
	result := e.operand()
	for e.accept("&&") {
		result = min(result, e.operand())
	}
	return result
}

func (e *expression) operand() truth {
	first := e.next()
	switch first {
	case "!":
		return yes - e.operand()
	case "(":
		result := e.or()
		e.expect(")")
		return result
	}

	var args []string
	e.expect("(")
	for more := true; more; more = e.accept(",") {
		arg, err := strconv.Unquote(e.next())
		e.invalid = e.invalid || err != nil
		args = append(args, arg)
	}
	e.expect(")")
	return e.call(strings.ToLower(first), args)
}

// MayMatch reports whether a router's rule could match a request for a host.
func MayMatch(rule, host string) bool {
	return no != evaluate(rule, func(name string, args []string) truth { return matchesHost(name, args, host) })
}

// matchesHost evaluates one matcher for a request of which only the host is known.
func matchesHost(name string, args []string, host string) truth {
	if name == "hostregexp" && !slices.ContainsFunc(args, func(pattern string) bool { return mayAccept(pattern, host) }) {
		return no
	}
	if name != "host" && name != "hostsni" {
		return maybe
	}
	if slices.ContainsFunc(args, func(named string) bool { return covers(named, host) || covers(host, named) }) {
		return maybe
	}
	return truthOf(slices.ContainsFunc(args, func(named string) bool { return strings.EqualFold(named, host) }))
}

// placeholder matches the part of a pattern of Traefik 2 from its first named placeholder to its last.
var placeholder = lazy.Regexp(`\{[a-zA-Z_].*\}`)

// mayAccept reports whether an argument of HostRegexp could match a host.
func mayAccept(pattern, host string) bool {
	matches, err := regexp.MatchString("(?i)"+placeholder().ReplaceAllString(pattern, ".*"), host)
	return matches || err != nil || strings.HasPrefix(host, "*")
}

// covers reports whether a pattern is a wildcard that includes a host.
func covers(pattern, host string) bool {
	domain, isWildcard := strings.CutPrefix(strings.ToLower(pattern), "*")
	return isWildcard && strings.HasSuffix(strings.ToLower(host), domain)
}

// meets reports whether a container's labels surely meet a provider's constraints.
func meets(labels map[string]string, constraints string) bool {
	return constraints == "" || yes == evaluate(constraints, func(name string, args []string) truth {
		switch {
		case len(args) != 2:
		case name == "label":
			return truthOf(labels[args[0]] == args[1])
		case name == "labelregex":
			matches, _ := regexp.MatchString(args[1], labels[args[0]]) // an invalid pattern matches nothing
			return truthOf(matches)
		}
		return maybe
	})
}
