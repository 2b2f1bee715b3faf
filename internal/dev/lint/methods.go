package lint

import (
	"fmt"
	"go/ast"
	"maps"
	"slices"
	"strings"
)

// MaxMethods limits the methods of a struct. A larger one has more than one job.
const MaxMethods = 30

// apiHandler is the generated interface whose methods are the calls of the API.
const apiHandler = "api/v1/apiv1connect.StarlingHandler"

// Oversized returns the structs that exceeded [MaxMethods] before the rule existed, with the number of methods that each may
// keep. Don't add to it, and don't raise a number.
func Oversized() map[string]int {
	return map[string]int{
		"compose.conversion":       35,
		"compose.inspection":       41,
		"compose.service":          96,
		"crdt.State":               33,
		"daemon.disk":              44,
		"daemon.podNetwork":        82,
		"daemon.serverRuntime":     114,
		"daemon/follower.Follower": 51,
		"gossip.Transport":         46,
		"lifecycle.evaluator":      51,
		"netstack/linux.Network":   65,
		"netstack/linux.space":     33,
		"oci.Containers":           60,
		"oci.Runtime":              48,
		"oci/imagestore.Store":     38,
		"peer.writes":              32,
		"peer/replica.compaction":  43,
		"peer/replica.replicator":  32,
		"peer/voters.Voting":       52,
		"sim.World":                74,
		"sim.checker":              50,
		"sim.machine":              46,
	}
}

// CheckMethods reports structs with more methods than [MaxMethods], or than oversized allows them, and entries of oversized
// that are no longer needed. Methods that are promoted from types of this module count. The calls of the API don't count
// for a struct that has all of them, nor do the methods that other modules could call in the released tree.
func (t *Tree) CheckMethods(released *Tree, oversized map[string]int) (problems []string) {
	types := t.namedTypes()
	promised := types.promised(released.namedTypes())
	calls := types.methods(apiHandler)
	needed := map[string]bool{}

	for _, name := range slices.Sorted(maps.Keys(types)) {
		typ := types[name]
		if typ.generated || !types.isStruct(name) {
			continue
		}

		methods := types.methods(name)
		if methods.hasAll(calls) {
			methods.remove(calls)
		}
		methods.remove(promised[name])

		limit := max(MaxMethods, oversized[name])
		needed[name] = len(methods) > MaxMethods
		if len(methods) > limit {
			const format = "%s has %d methods, and may have %d; split it into parts, and hold them in named fields"
			problems = append(problems, t.at(typ.pos, format, name, len(methods), limit))
		}
	}

	for _, name := range slices.Sorted(maps.Keys(oversized)) {
		if !needed[name] {
			const format = "internal/dev/lint/methods.go: %s no longer has more than %d methods; remove it from Oversized"
			problems = append(problems, fmt.Sprintf(format, name, MaxMethods))
		}
	}
	return problems
}

// promised returns the exported methods of the types that other modules could import from a release. It lists them under
// today's name of each type, which may have moved and left an alias.
func (types namedTypes) promised(released namedTypes) map[string]methodSet {
	promised := map[string]methodSet{}
	for name := range released {
		dot := strings.LastIndex(name, ".")
		if !ast.IsExported(name[dot+1:]) || slices.Contains(strings.Split(name[:dot], "/"), "internal") {
			continue
		}

		today := types.unalias(name)
		if promised[today] == nil {
			promised[today] = methodSet{}
		}
		for method := range released.methods(name) {
			if ast.IsExported(method) {
				promised[today][method] = true
			}
		}
	}
	return promised
}
