package engine

import (
	"maps"
	"net/netip"
	"strconv"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/machine"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// router keeps the machines' routes up to date.
type router struct {
	table      *table
	membership *membership

	// moved holds what routes depend on, for machines and for pods whose address is outside the
	// prefix of their machine. routes is computed from it.
	moved  map[crdt.Ref][4]string
	routes routes
	// given are the routes with which this machine's step has last begun.
	given api.Fields
}

const (
	routesStep = "routes"
	// fieldRoutes is the number of machines that a machine routes to.
	fieldRoutes = "status.routes"
	// routedTopic wakes the objects that show this number.
	routedTopic = "routed"
)

// routed returns the values that the machines' routes depend on: a machine's address, prefixes
// and tunnel, or the address and machine of a pod outside its machine's prefix. It is empty for most
// pods, which need no route of their own.
func (e *router) routed(t *tracked) [4]string {
	o := t.snap()
	if o == nil {
		return [4]string{}
	}
	address, _ := o.Field("status.address")
	if t.kind.Table.IsMachine {
		prefix, _ := o.Field("status.prefix")
		lan, _ := o.Field("status.lan")
		return [4]string{address, prefix, lan, machine.TunnelOf(o) + strconv.FormatBool(machine.OwnsKey(o))}
	}
	machine, a, ok := podkind.Home(o)
	if !ok || e.atHome(machine, a) {
		return [4]string{}
	}
	return [4]string{address, machine, "moved"}
}

// reroute updates the routes after a change of a pod or a machine. A change of a machine may affect
// the routes of the pods that it has connected: its own, and those that are moving.
func (e *router) reroute(t *tracked) {
	now := e.routed(t)
	if e.moved[t.ref] == now {
		return
	}

	if t.kind.Table.IsMachine {
		e.reroutePods(e.table.placed[t.ref.Name])
		for _, moving := range e.table.vacating { // the order has no effect
			e.reroutePods(moving)
		}
		e.table.agenda.wakeTopic(routedTopic)
	}
	e.noteRouted(t, now)
	e.routesChanged()
}

func (e *router) reroutePods(objects map[*tracked]struct{}) {
	for t := range objects { // the order has no effect
		if t.kind.Table.HasContainers && !t.unseen {
			e.noteRouted(t, e.routed(t))
		}
	}
}

// follow makes this machine's step run again if the routes have changed. They are not part of its reads, so the step writes no
// result for them unless it fails or recovers.
func (e *router) follow(t *tracked, v *view) {
	if t.ref != e.membership.selfRef() || maps.Equal(e.given, v.Routes(t.ref.Name)) {
		return
	}
	delete(t.adopted, routesStep)
	put(&t.again, routesStep, true) // a failed step does not wait for its backoff
}

// withRoutes adds the routes to the inputs of the step that sets them.
func (e *router) withRoutes(t *tracked, run lifecycle.Run, v *view) lifecycle.Run {
	if t.kind.Table.IsMachine && run.Step.Name == routesStep && !run.Undo {
		e.given = v.Routes(t.ref.Name)
		maps.Copy(run.Inputs.Fields, e.given)
		run.Inputs.Previous = t.snap().Results[routesStep].Outputs // as recorded; see withRouteCount
	}
	return run
}

// withRouteCount returns the results of a machine with the current number of its routes, since the recorded one may be old.
func (e *router) withRouteCount(m *lifecycle.Object, v *view) map[string]lifecycle.Result {
	v.topics = append(v.topics, routedTopic)
	all, r := e.current(v).of, m.Results[routesStep]
	if _, routed := all[m.Key.Name]; !routed || r.Phase != lifecycle.PhaseDone {
		return m.Results
	}

	results := maps.Clone(m.Results)
	r.Outputs = r.Outputs.Clone()
	r.Outputs[fieldRoutes] = api.Int(len(all) - 1)
	results[routesStep] = r
	return results
}

// current returns the routes, and computes them if they are outdated.
func (e *router) current(v *view) routes {
	if e.routes.of == nil {
		e.routes = routes{of: machine.RoutesOf(v, e.movedPods()), but: map[string]api.Fields{}}
	}
	return e.routes
}

func (e *router) noteRouted(t *tracked, now [4]string) {
	if delete(e.moved, t.ref); now != [4]string{} {
		e.moved[t.ref] = now
	}
}

// routes caches the routes to each machine, and as fields the routes to all machines but one. Both
// are nil when outdated.
type routes struct {
	of  map[string]string
	but map[string]api.Fields
}

// routesChanged invalidates the routes and marks this machine for evaluation.
func (e *router) routesChanged() {
	e.routes = routes{}
	e.table.mark(e.membership.selfRef())
}

// movedPods returns the pods that may need a route of their own.
func (e *router) movedPods() []*lifecycle.Object {
	var pods []*lifecycle.Object
	for ref := range e.moved { // sorted later, by address
		if t := e.table.objects[ref]; t.kind.Table.HasContainers && t.life != 0 && !t.gone {
			pods = append(pods, t.snap())
		}
	}
	return pods
}

// atHome reports whether the address is in the machine's prefix.
func (e *router) atHome(machine string, a netip.Addr) bool {
	t := e.table.objects[crdt.Ref{Kind: "Machine", Name: machine}]
	if t == nil || t.snap() == nil {
		return true
	}
	return podkind.IsAtHome(t.snap(), a)
}
