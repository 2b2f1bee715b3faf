package proxy

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/internal/hostname"
	"starling.dev/starling/internal/lazy"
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

// node is a part of a rule or a constraint of Traefik: a call with strings, or an operator with its operands.
type node struct {
	name     string // of the call in lower case, or one of the operators
	args     []string
	operands []node
}

// The operators. opInvalid is the root for a text that is no expression. Its operands are the parts that could be read.
const opNot, opAnd, opOr, opInvalid = "!", "&&", "||", ""

// evaluate returns maybe for an invalid expression.
func (n node) evaluate(call func(name string, args []string) truth) truth {
	switch n.name {
	case opInvalid:
		return maybe
	case opNot:
		return yes - n.operands[0].evaluate(call)
	case opAnd:
		return min(n.operands[0].evaluate(call), n.operands[1].evaluate(call))
	case opOr:
		return max(n.operands[0].evaluate(call), n.operands[1].evaluate(call))
	}
	return call(n.name, n.args)
}

// walk visits each call. negated says that it stands below a negation.
func (n node) walk(negated bool, visit func(call node, negated bool)) {
	if len(n.operands) == 0 {
		visit(n, negated)
	}
	for _, operand := range n.operands {
		operand.walk(negated || n.name == opNot, visit)
	}
}

type parser struct {
	rest    []string // the tokens that are not read yet
	invalid bool
}

func parse(text string) node {
	p := parser{rest: token().FindAllString(text, maxTokens)}
	p.invalid = len(p.rest) == maxTokens

	parts := []node{p.or()}
	for len(p.rest) > 0 {
		parts = append(parts, p.or())
	}
	if p.invalid || len(parts) > 1 {
		return node{name: opInvalid, operands: parts}
	}
	return parts[0]
}

func (p *parser) next() string {
	if len(p.rest) == 0 {
		p.invalid = true
		return ""
	}
	first := p.rest[0]
	p.rest = p.rest[1:]
	return first
}

func (p *parser) accept(want string) bool {
	found := len(p.rest) > 0 && p.rest[0] == want
	if found {
		p.next()
	}
	return found
}

func (p *parser) expect(want string) {
	found := p.accept(want)
	p.invalid = p.invalid || !found
}

func (p *parser) or() node {
	result := p.and()
	for p.accept(opOr) {
		result = node{name: opOr, operands: []node{result, p.and()}}
	}
	return result
}

func (p *parser) and() node {
	result := p.operand()
	for p.accept(opAnd) {
		result = node{name: opAnd, operands: []node{result, p.operand()}}
	}
	return result
}

func (p *parser) operand() node {
	first := p.next()
	switch first {
	case opNot:
		return node{name: opNot, operands: []node{p.operand()}}
	case "(":
		result := p.or()
		p.expect(")")
		return result
	}

	if first == opAnd || first == opOr || !p.accept("(") {
		p.invalid = true
		return node{name: opInvalid}
	}
	return node{name: strings.ToLower(first), args: p.arguments()}
}

// arguments reads strings up to a closing bracket, which a comma may precede.
func (p *parser) arguments() (args []string) {
	for {
		arg, err := strconv.Unquote(p.next())
		p.invalid = p.invalid || err != nil
		args = append(args, arg)

		if !p.accept(",") {
			p.expect(")")
			return args
		}
		if p.accept(")") {
			return args
		}
	}
}

// MayMatch reports whether a router's rule could match a request for a host.
func (r Rule) MayMatch(host string) bool {
	return no != r.root.evaluate(func(name string, args []string) truth { return matchesHost(name, args, host) })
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
	return truthOf(slices.ContainsFunc(args, func(named string) bool { return hostname.Canonical(named) == hostname.Canonical(host) }))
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
	domain, isWildcard := strings.CutPrefix(hostname.Canonical(pattern), "*")
	return isWildcard && strings.HasSuffix(hostname.Canonical(host), domain)
}

// meets reports whether a container's labels surely meet a provider's constraints.
func meets(labels map[string]string, constraints string) bool {
	return constraints == "" || yes == parse(constraints).evaluate(func(name string, args []string) truth {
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
