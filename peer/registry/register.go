package registry

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/custom"
	"starling.dev/starling/lifecycle"
)

// Applicant is a Kind, a Target or a Step that may become part of the lifecycles.
type Applicant struct {
	Object *lifecycle.Object
	// Born is the clock reading of its creation.
	Born uint64
}

// Ref returns the key of the object.
func (a Applicant) Ref() crdt.Ref { return crdt.Ref(a.Object.Key) }

// Registration holds the Kinds, Targets and Steps that fit, and the resulting kinds. It depends on
// nothing else, so peers with the same ones get the same registration. It is immutable once made.
type Registration struct {
	Catalog *api.Catalog
	Kinds   map[string]Composition
	Misfits map[crdt.Ref]string
	claims  []claim
}

// claim is an outside resource and its first claimant.
type claim struct {
	lifecycle.Claim
	by string // the object that declares it; empty for a built-in loop
}

// Register adds all Kinds, then all Targets and Steps, oldest first. Of two that clash it leaves
// out the newer one and records the reason.
func Register(builtin map[string]Compiled, customs map[string]Custom, catalog *api.Catalog, all []Applicant) *Registration {
	r := &Registration{Catalog: catalog, Kinds: map[string]Composition{}, Misfits: map[crdt.Ref]string{}}
	for _, name := range slices.Sorted(maps.Keys(builtin)) {
		r.Kinds[name] = Composition{base: builtin[name], Kind: builtin[name]}
		for _, c := range builtin[name].Graph.Describe().Claims {
			r.claims = append(r.claims, claim{Claim: c})
		}
	}
	slices.SortFunc(all, func(a, b Applicant) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Born, b.Born), cmp.Compare(a.Object.ID, b.Object.ID))
	})
	for _, a := range all {
		why := ""
		switch defines := Defines(a.Object.Key.Kind); {
		case defines == api.DefinesKind:
			why = r.addKind(a, customs)
		case a.Object.Deleted:
		case defines == api.DefinesTarget:
			why = r.addTarget(a)
		default:
			why = r.addStep(a)
		}
		if why != "" {
			r.Misfits[a.Ref()] = why
		}
	}
	for _, a := range all {
		if Defines(a.Object.Key.Kind) == api.DefinesStep && a.Object.Deleted {
			r.retire(a)
		}
	}
	return r
}

// rank sorts Kinds first, since Targets and Steps hook into them.
func rank(a Applicant) int {
	if Defines(a.Object.Key.Kind) == api.DefinesKind {
		return 0
	}
	return 1
}

// addKind adds a Kind. If it clashes with an older Kind or a loop, its objects are kept and shown, but blocked.
func (r *Registration) addKind(a Applicant, customs map[string]Custom) (why string) {
	name := api.CustomKind(a.Object.Key.Name)
	k, ok := customs[name]
	if !ok {
		return "invalid name of a kind: " + a.Object.Key.Name + "; choose a name of lower case letters and digits that is not taken"
	}
	d := k.Graph.Describe()
	why = k.fault
	if _, there := r.Catalog.KindByName(name); !there {
		why = "" // deleted, and so are its objects
	} else if why == "" {
		why = r.check(a, name, k.Table.Plural, d)
	}
	kind := k.Compiled
	if why != "" && k.fault == "" {
		kind = k.unfit(why)
	}
	c := Composition{base: kind, Kind: kind, Signature: why}
	c.sign(a)
	r.Kinds[name] = c
	return why
}

// check returns how a Kind clashes with the registration, or "".
func (r *Registration) check(a Applicant, name, plural string, d lifecycle.Description) string {
	if !a.Object.Deleted {
		if why := r.checkPlural(name, plural); why != "" {
			return why
		}
	}
	if why := r.checkSteps(name, d.Nodes); why != "" {
		return why
	}
	return r.take(a, d.Claims)
}

// checkPlural refuses a plural that is the name or plural of an older kind.
func (r *Registration) checkPlural(name, plural string) string {
	for _, k := range r.Catalog.Kinds() {
		if _, older := r.Kinds[k.Name]; older && k.Name != name && (strings.EqualFold(k.Plural, plural) || strings.EqualFold(k.Name, plural)) {
			return fmt.Sprintf("objects of kind %s are called %s already; choose another spec.plural", k.Name, plural)
		}
	}
	return ""
}

// checkSteps checks what a graph alone can't: that the fields that steps read exist, and the kinds
// that steps refer to.
func (r *Registration) checkSteps(kind string, nodes []lifecycle.NodeDescription) string {
	managing := map[string]bool{}
	for _, n := range nodes {
		if n.Target || !strings.Contains(n.Name, ":") {
			continue
		}
		if why := r.checkReads(kind, n.Name, n.Reads, n.Consults); why != "" {
			return why
		}
		if why := r.checkChildren(n); why != "" {
			return why
		}
		if n.Children != "" && managing[n.Loop] {
			return fmt.Sprintf("loop %s has two steps with children in the lifecycle of a %s; create all children in one step", n.Loop, kind)
		}
		managing[n.Loop] = managing[n.Loop] || n.Children != ""
	}
	return ""
}

// checkChildren refuses child kinds that do not exist or have no parent field.
func (r *Registration) checkChildren(n lifecycle.NodeDescription) string {
	if n.Children == "" {
		return ""
	}
	if _, ok := r.Catalog.KindByName(n.Children); !ok {
		return fmt.Sprintf("step %s can't have children: %s", n.Name, r.Catalog.Unknown(n.Children))
	}
	if _, ok := r.Catalog.FieldOf(n.Children, FieldParentID); !ok {
		return fmt.Sprintf("step %s can't have a %s as a child; only pods and objects of custom kinds can be children", n.Name, n.Children)
	}
	return ""
}

// derived lists the roots of fields that are computed from other objects.
var derived = []string{"machine", "cluster", "children", "scaling", "probed", "awaited", "routed"}

func (r *Registration) checkReads(kind, step string, reads, consults []string) string {
	for _, path := range reads {
		if root, _, _ := strings.Cut(path, "."); slices.Contains(derived, root) {
			continue // no table describes it
		}
		if why := r.Catalog.CheckPattern(kind, path); why != "" {
			return fmt.Sprintf("step %s can't read %s: %s", step, path, why)
		}
	}
	for _, what := range consults {
		if _, ok := r.Catalog.KindByName(what); !ok && what != "members" {
			return fmt.Sprintf("step %s can't consult %s: %s", step, what, r.Catalog.Unknown(what))
		}
	}
	return ""
}

// take records the claims of an Applicant, or returns why one is taken.
func (r *Registration) take(a Applicant, claims []lifecycle.Claim) string {
	for _, c := range claims {
		for _, old := range r.claims {
			if c.Loop == old.Loop || !clash(c.Resource, old.Resource) {
				continue
			}
			owner := "loop " + old.Loop
			if old.by != "" {
				owner += ", by " + old.by
			}
			return fmt.Sprintf("loop %s claims %s, but %s is claimed by %s; a resource can have only one owner", c.Loop, c.Resource, old.Resource, owner)
		}
	}
	for _, c := range claims {
		r.claims = append(r.claims, claim{c, a.Object.Key.String()})
	}
	return ""
}

// clash reports whether two claims are equal or one contains the other: "nftables:table/foo"
// contains "nftables:table/foo/input", and "pool:10.0.0.0/24" contains "pool:10.0.0.128/25".
func clash(a, b string) bool {
	sortA, whatA, _ := strings.Cut(a, ":")
	sortB, whatB, _ := strings.Cut(b, ":")
	if sortA != sortB {
		return false
	}
	p, errA := netip.ParsePrefix(whatA)
	q, errB := netip.ParsePrefix(whatB)
	if errA == nil && errB == nil {
		return p.Overlaps(q)
	}
	return whatA == whatB || strings.HasPrefix(whatA, whatB+"/") || strings.HasPrefix(whatB, whatA+"/")
}

// addTarget adds a Target to the lifecycle of its kind, or returns why it does not fit.
func (r *Registration) addTarget(a Applicant) string {
	kind, t := custom.TargetOf(a.Object.Key.Name, a.Object.Fields)
	c, ok := r.Kinds[kind]
	if _, known := r.Catalog.KindByName(kind); !ok || !known {
		return r.Catalog.Unknown(kind)
	}
	next := c
	next.targets = append(slices.Clone(c.targets), t)
	g, err := c.base.compose(next.targets, customLoops(c.Hooks))
	if err != nil {
		return err.Error()
	}
	next.Kind.Graph = g
	if t.Goal {
		next.Kind.Goal, next.Kind.Validate = goalIn(g), atGoals(c.Kind.Validate, t.Name)
		r.Catalog = r.Catalog.WithGoals(kind, t.Name)
	}
	next.sign(a)
	r.Kinds[kind] = next
	return ""
}

// atGoals wraps validate so that it accepts a goal that the kind's table lacks.
func atGoals(validate func(api.Fields) []api.Problem, goal string) func(api.Fields) []api.Problem {
	return func(f api.Fields) []api.Problem {
		if f.String(FieldTarget) == goal {
			f = f.Clone()
			delete(f, FieldTarget)
		}
		return validate(f)
	}
}

// addStep adds a Step to the lifecycle of its kind, or returns why it does not fit.
func (r *Registration) addStep(a Applicant) string {
	h := custom.HookOf(r.Catalog, a.Object.Key.Name, a.Object.Fields)
	c, ok := r.Kinds[h.Kind]
	if _, known := r.Catalog.KindByName(h.Kind); !ok || !known {
		return r.Catalog.Unknown(h.Kind)
	}
	next, why := c.with(Hook{h, a.Born})
	if why == "" {
		why = r.checkSteps(h.Kind, next.Kind.Graph.Describe().Nodes)
	}
	if why == "" {
		var claims []lifecycle.Claim
		for _, what := range h.Claims {
			claims = append(claims, lifecycle.Claim{Resource: what, Loop: h.Loop})
		}
		why = r.take(a, claims)
	}
	if why == "" {
		next.sign(a)
		r.Kinds[h.Kind] = next
	}
	return why
}

// retire keeps the step of a deleted Step in the lifecycle, but required by nothing. Its loop then
// undoes it for every object that has done it.
func (r *Registration) retire(a Applicant) {
	h := custom.HookOf(r.Catalog, a.Object.Key.Name, a.Object.Fields)
	c, ok := r.Kinds[h.Kind]
	if !ok {
		return
	}
	h.Step.RequiredBy, h.Step.WantedBy, h.Step.Before, h.Claims = nil, nil, nil, nil
	if next, why := c.with(Hook{h, a.Born}); why == "" {
		next.sign(a)
		r.Kinds[h.Kind] = next
	}
}

// with returns the Composition with one more step, or the reason why it does not fit.
func (c Composition) with(h Hook) (Composition, string) {
	if _, taken := c.Hooks[h.Step.Name]; taken {
		return c, "another Step already declares " + h.Step.Name + "; give this one another spec.step"
	}
	next := c
	next.Hooks = map[string]Hook{h.Step.Name: h}
	maps.Copy(next.Hooks, c.Hooks)
	g, err := c.base.compose(c.targets, customLoops(next.Hooks))
	if err != nil {
		return c, err.Error()
	}
	next.Kind.Graph = g
	if h.Step.Children != "" {
		next.Kind.Derive = withChildren(next.Kind.Derive, h.Loop)
	}
	return next, ""
}

// withChildren extends derive by the fields that a loop reads of its children.
func withChildren(derive func(*lifecycle.Object, lifecycle.Cluster) api.Fields, loop string) func(*lifecycle.Object, lifecycle.Cluster) api.Fields {
	return func(o *lifecycle.Object, v lifecycle.Cluster) api.Fields {
		fields := api.Fields{}
		if derive != nil {
			maps.Copy(fields, derive(o, v))
		}
		custom.DeriveChildren(o, v, loop, fields)
		return fields
	}
}

// sign adds an Applicant to the Composition's Signature, which shows whether a kind changed.
func (c *Composition) sign(a Applicant) {
	var b strings.Builder
	fmt.Fprintf(&b, "%s%s %s %v %d", c.Signature, a.Object.Key, a.Object.ID, a.Object.Deleted, a.Born)
	for _, path := range a.Object.Fields.Paths() {
		fmt.Fprintf(&b, " %s=%s", path, a.Object.Fields[path])
	}
	c.Signature = b.String() + "\n"
}
