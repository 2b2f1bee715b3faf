package lint

import (
	"go/ast"
	"go/token"
	"slices"
	"strconv"
	"strings"
)

// Pure returns the packages, as patterns, that must return the same result for the same input on every peer and
// in every replay of a simulation. Their helpers below internal are pure, too.
func Pure() []string {
	return []string{
		"api", "crdt/...", "sched/...", "lifecycle/...", "kinds/...", "netstack", "netstack/policy", "netstack/service",
		"netstack/ipv4/xlat", "netstack/dns/dns64",
		"peer", "peer/admit", "peer/audit", "peer/engine/...", "peer/identity", "peer/order", "peer/pastforks",
		"peer/quorum", "peer/registry/...", "peer/replica", "peer/turn", "peer/voters", "peer/wire",
		"feature/alerts/decide", "feature/diagnose/explain", "feature/diagnose/rules/...", "feature/volumes/pair/...",
		"internal/claims", "internal/hostname", "internal/labels", "internal/lazy", "internal/queue", "internal/retry", "internal/secretname",
		"internal/textfile",
	}
}

// Impure returns the files of pure packages that do I/O for the others.
func Impure() []string {
	return []string{
		"peer/driver.go",        // drives the core with one goroutine, a clock and queues
		"peer/session.go",       // is the part of the driver that runs one core
		"peer/reopen.go",        // does the same while the disk can't be written
		"peer/stall.go",         // notices, for the driver, a disk that hangs
		"peer/ask.go",           // lets other goroutines query the core
		"peer/verify.go",        // checks signatures in parallel, before Step
		"peer/identity/keys.go", // key files
	}
}

// Imports that give access to clocks, random sources, processes or the network.
var worldly = []string{"crypto/rand", "net/http", "os", "os/exec", "os/signal", "os/user", "syscall", "golang.org/x/sys/unix", "golang.org/x/sync/errgroup"}

// Functions of package time that read or wait for the clock.
var clock = []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}

// Functions of math/rand and math/rand/v2 that don't use the global source.
var seeded = []string{"New", "NewSource", "NewPCG", "NewChaCha8", "NewZipf", "Rand", "Source", "Source64", "PCG", "ChaCha8", "Zipf"}

// Functions and types of package net that don't use the network.
var harmless = []string{"HardwareAddr", "JoinHostPort", "ParseMAC", "SplitHostPort"}

// CheckPure reports code that could make two peers, or two runs, differ.
func (t *Tree) CheckPure(pure, impure []string) (problems []string) {
	for _, f := range t.Files {
		isPure := fitsAny(pure, f.Package())
		if f.Test() || !isPure || slices.Contains(impure, f.Path) {
			continue
		}
		c := purity{tree: t, pure: pure, names: map[string]string{}}
		c.imports(f.Syntax)
		ast.Inspect(f.Syntax, c.node)
		problems = append(problems, c.problems...)
	}
	return problems
}

type purity struct {
	tree     *Tree
	pure     []string
	names    map[string]string // path of each package, by its name in this file
	problems []string
}

func (c *purity) add(pos token.Pos, what string) {
	c.problems = append(c.problems, c.tree.at(pos, "%s in a pure package; let the caller pass in what it needs", what))
}

func (c *purity) imports(f *ast.File) {
	for _, spec := range f.Imports {
		path, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			continue
		}
		own, isOurs := strings.CutPrefix(path, Module+"/")
		if slices.Contains(worldly, path) || (isOurs && fits("internal/...", own) && !fitsAny(c.pure, own)) {
			c.add(spec.Pos(), "import of "+own)
		}
		name := strings.TrimSuffix(path, "/v2")
		name = name[strings.LastIndexByte(name, '/')+1:]
		if spec.Name != nil {
			name = spec.Name.Name
		}
		c.names[name] = path
	}
}

func (c *purity) node(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.GoStmt:
		c.add(n.Pos(), "go statement")
	case *ast.SelectStmt:
		c.add(n.Pos(), "select")
	case *ast.ChanType:
		c.add(n.Pos(), "channel")
	case *ast.SendStmt:
		c.add(n.Pos(), "send on a channel")
	case *ast.UnaryExpr:
		if n.Op == token.ARROW {
			c.add(n.Pos(), "receive from a channel")
		}
	case *ast.SelectorExpr:
		c.selector(n)
	}
	return true
}

func (c *purity) selector(n *ast.SelectorExpr) {
	id, ok := n.X.(*ast.Ident)
	if !ok {
		return
	}
	if path := c.names[id.Name]; touchesWorld(path, n.Sel.Name) {
		c.add(n.Pos(), path+"."+n.Sel.Name)
	}
}

func touchesWorld(path, name string) bool {
	switch path {
	case "time":
		return slices.Contains(clock, name)
	case "math/rand", "math/rand/v2":
		return !slices.Contains(seeded, name)
	case "net":
		return !slices.Contains(harmless, name)
	}
	return false
}
