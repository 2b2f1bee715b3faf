package lint

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Each top folder imports only those after it, and so does each subject below feature. docs/adr/0002-packages.md gives the reasons.
var (
	folders = []string{
		"examples", "scripts", "test", "cmd", "sim", "daemon", "feature", "peer", "deploy", "compose", "loop", "client", "kinds",
		"netstack", "lifecycle", "sched", "crdt", "api", "internal",
	}
	subjects = []string{"upgrade", "alerts", "diagnose", "projects", "telemetry", "logs", "sites", "volumes", "containers", "auth"}
)

// importBan keeps some packages from importing others, although the order allows it. All are patterns for [fits].
type importBan struct {
	of, imports, except []string
	// isDeep extends the ban to indirect imports.
	isDeep bool
	why    string
}

// machinery lists the libraries that work on a real disk, network or kernel.
var machinery = []string{
	"github.com/dgraph-io/badger/...", "github.com/hashicorp/memberlist", "github.com/containerd/containerd/...",
	"github.com/vishvananda/netlink", "github.com/google/nftables",
}

var importBans = []importBan{
	{of: []string{"kinds/..."}, imports: []string{"crdt"}, why: "a kind decides with fields, and knows no log"},
	{of: []string{"peer/voters"}, imports: []string{"peer/engine", "peer/replica"}, isDeep: true, why: "the voters know no objects"},
	{of: []string{"daemon/server"}, imports: []string{"kinds/*"}, except: []string{"kinds/host"}, why: "a handler knows no single kind"},
	{of: []string{"sim"}, imports: machinery, isDeep: true, why: "the simulation replaces it"},
	{of: []string{"api/...", "client/...", "loop", "compose/...", "kinds/..."}, imports: machinery, isDeep: true, why: "users link it"},
}

// CheckImports reports folders without a place in the order, and imports that the order or a ban forbids. Tests may import anything.
func (t *Tree) CheckImports() (problems []string) {
	graph := t.imports()
	for _, pkg := range slices.Sorted(maps.Keys(graph)) {
		if rankOf(pkg) == nil {
			problems = append(problems, pkg+": its folder has no place in the order; move it below an existing one")
			continue
		}

		for _, imported := range graph[pkg] {
			_, isOurs := graph[imported]
			if rank := rankOf(imported); isOurs && rank != nil && slices.Compare(rank, rankOf(pkg)) < 0 {
				problems = append(problems, fmt.Sprintf("%s may not import %s, which comes before it in the order", pkg, imported))
			}
		}
		problems = append(problems, graph.banned(pkg)...)
	}
	return problems
}

// rankOf returns the place of a package's top folder, followed by that of its subject if it has one. It is nil if either is unknown.
func rankOf(pkg string) []int {
	top, rest, _ := strings.Cut(pkg, "/")
	rank := []int{slices.Index(folders, top)}
	if top == "feature" {
		subject, _, _ := strings.Cut(rest, "/")
		rank = append(rank, slices.Index(subjects, subject))
	}
	if slices.Contains(rank, -1) {
		return nil
	}
	return rank
}

// importGraph has the sorted imports of each package of the module. Its own packages lack the module's prefix.
type importGraph map[string][]string

func (t *Tree) imports() importGraph {
	graph := importGraph{}
	for _, f := range t.Files {
		if f.Test() {
			continue
		}

		list := graph[f.Package()]
		for _, spec := range f.Syntax.Imports {
			name, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
			list = append(list, strings.TrimPrefix(name, Module+"/"))
		}
		slices.Sort(list)
		graph[f.Package()] = slices.Compact(list)
	}
	return graph
}

func (g importGraph) banned(pkg string) (problems []string) {
	for _, b := range importBans {
		if !fitsAny(b.of, pkg) {
			continue
		}

		reached := g[pkg]
		if b.isDeep {
			reached = g.reach(pkg)
		}
		for _, imported := range reached {
			if fitsAny(b.imports, imported) && !fitsAny(b.except, imported) {
				problems = append(problems, fmt.Sprintf("%s may not depend on %s: %s", pkg, imported, b.why))
			}
		}
	}
	return problems
}

// reach returns all that a package imports, directly or through other packages of the module.
func (g importGraph) reach(pkg string) []string {
	reached := slices.Clone(g[pkg])
	for i := 0; i < len(reached); i++ {
		for _, next := range g[reached[i]] {
			if !slices.Contains(reached, next) {
				reached = append(reached, next)
			}
		}
	}
	return reached
}

// fits reports whether a pattern matches a package. A pattern that ends in /... also matches all packages below, and one that
// ends in /* only those right below.
func fits(pattern, pkg string) bool {
	if base, ok := strings.CutSuffix(pattern, "/*"); ok {
		return path.Dir(pkg) == base
	}
	base, below := strings.CutSuffix(pattern, "/...")
	return pkg == base || (below && strings.HasPrefix(pkg, base+"/"))
}

func fitsAny(patterns []string, pkg string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return fits(pattern, pkg) })
}
