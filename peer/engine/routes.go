package engine

import (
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
}

// routed returns the values that the machines' routes depend on: a machine's address, prefixes and
// tunnel, or the address and machine of a pod outside its machine's prefix. It is empty for most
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
// the routes of all pods.
func (e *router) reroute(t *tracked, now [4]string) {
	if t.kind.Table.IsMachine {
		for _, pod := range e.table.objects {
			if pod.kind.Table.HasContainers && !pod.unseen {
				e.noteRouted(pod, e.routed(pod))
			}
		}
	}
	e.noteRouted(t, now)
	e.routesChanged()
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
