package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	templates "text/template/parse" // to execute a template would keep the linker from dropping unused methods
	"unicode"
)

// maxRule bounds the texts of a template, which each replace may multiply.
const maxRule = 4096

// Normalize returns a name as Traefik writes it: with a dash for each run of other characters than letters and digits.
func Normalize(name string) string {
	return strings.Join(strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) }), "-")
}

func (t *Traefik) ruleTemplate() string {
	return cmp.Or(t.static["providers.docker.defaultrule"], t.static["providers.swarm.defaultrule"])
}

// HasDefaultRule reports whether the proxy states a rule for the routers without one. Its built-in rule names no host of the Internet.
func (t *Traefik) HasDefaultRule() bool { return t.ruleTemplate() != "" }

// DefaultRule returns that rule for a container with some labels. The error continues a sentence about the template.
func (t *Traefik) DefaultRule(c Container, labels map[string]string) (string, error) {
	tree := templates.New("defaultRule")
	tree.Mode = templates.SkipFuncCheck
	if _, err := tree.Parse(t.ruleTemplate(), "", "", map[string]*templates.Tree{}); err != nil {
		return "", errors.New("is no valid template")
	}

	name, project := c.Service.Name, c.Project.Name
	m := model{
		labels: c.WithComposeLabels(labels), variables: t.container.Service.Environment.ToMapping(),
		fields: map[string]string{
			".Name": Normalize(name + "_" + project), ".ContainerName": cmp.Or(c.Service.ContainerName, project+"-"+name+"-1"),
		},
	}

	rule := m.text(tree.Root)
	if m.err == nil && ParseRule(rule).Scopes() == nil {
		return "", fmt.Errorf("gives %s, which has no counterpart in a site", rule)
	}
	return rule, m.err
}

// model evaluates the usual actions of a template for one container. All values are texts.
type model struct {
	fields, labels map[string]string
	variables      map[string]string // of the proxy
	err            error             // the first action that is not understood
}

func (m *model) fail(n templates.Node) string {
	m.err = cmp.Or(m.err, fmt.Errorf("uses %s, which is not understood", n))
	return ""
}

func (m *model) text(n templates.Node) (text string) {
	switch n := n.(type) {
	case *templates.TextNode:
		return string(n.Text)
	case *templates.StringNode:
		return n.Text
	case *templates.ActionNode:
		return m.text(n.Pipe)
	case *templates.PipeNode:
		return m.pipeline(n)
	case *templates.FieldNode:
		if value, known := m.fields[n.String()]; known {
			return value
		}
	case *templates.IfNode:
		if m.text(n.Pipe) != "" {
			return m.text(n.List)
		}
		return m.text(cmp.Or(n.ElseList, &templates.ListNode{}))
	case *templates.ListNode:
		for _, item := range n.Nodes {
			text += m.text(item)
		}
		return text
	}
	return m.fail(n)
}

func (m *model) pipeline(p *templates.PipeNode) string {
	var piped []string
	for _, command := range p.Cmds {
		piped = []string{m.command(command, piped)}
	}
	if len(p.Decl) > 0 || len(piped[0]) > maxRule {
		return m.fail(p)
	}
	return piped[0]
}

// command evaluates a value, or a call whose last argument may come from a pipe.
func (m *model) command(c *templates.CommandNode, piped []string) string {
	name, nodes := c.Args[0].String(), c.Args[1:]
	if c.Args[0].Type() != templates.NodeIdentifier && len(nodes)+len(piped) == 0 {
		return m.text(c.Args[0])
	}
	if name == "index" && len(nodes) > 0 && nodes[0].String() == ".Labels" {
		name, nodes = "index .Labels", nodes[1:]
	}

	var args []string
	for _, n := range nodes {
		args = append(args, m.text(n))
	}
	args = append(args, piped...)

	switch {
	case name == "index .Labels" && len(args) == 1:
		return m.labels[args[0]]
	case name == "env" && len(args) == 1:
		return m.variables[args[0]]
	case name == "normalize" && len(args) == 1:
		return Normalize(args[0])
	case name == "lower" && len(args) == 1:
		return strings.ToLower(args[0])
	case name == "trimPrefix" && len(args) == 2:
		return strings.TrimPrefix(args[1], args[0])
	case name == "trimSuffix" && len(args) == 2:
		return strings.TrimSuffix(args[1], args[0])
	case name == "default" && len(args) == 2:
		return cmp.Or(args[1], args[0])
	case name == "or" || name == "coalesce":
		return cmp.Or(args...)
	case name == "replace" && len(args) == 3 && len(args[1])+len(args[2]) <= maxRule:
		return strings.ReplaceAll(args[2], args[0], args[1])
	}
	return m.fail(c)
}
