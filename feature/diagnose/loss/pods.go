package loss

import (
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/voters"
)

// leaseEnd returns about how long after a machine's loss a successor has the lease of an object there.
func leaseEnd(f api.Fields) time.Duration {
	return voters.LengthFor(f.Duration("spec.grace")) + time.Second
}

const podKind = "Pod"

const noMajority = "no majority of the voters remains"

func machineOf(o *lifecycle.Object) string {
	name, _ := o.Field("status.machine")
	return strings.Trim(name, `"`)
}

// running keeps the pods that have a machine, and should run. It overwrites the list.
func running(c lifecycle.Cluster, pods []*lifecycle.Object) []*lifecycle.Object {
	return slices.DeleteFunc(pods, func(o *lifecycle.Object) bool {
		return o.Deleted || machineOf(o) == "" || o.Fields.String("lifecycle.target") == api.TargetStopped || pod.Finished(o, c)
	})
}

func podsOn(c lifecycle.Cluster, machines []string) []*lifecycle.Object {
	return slices.Collect(c.Find(podKind, func(o lifecycle.Outline) bool { return slices.Contains(machines, o.Machine) }))
}

// The terms of byTie.
const (
	withLease     = "lease"
	withHostPorts = "host ports"
	withShares    = "shares"
)

// byTie lists the pods that depend on other machines, or have host ports. `peer status` asks about every machine, so a
// forecast must not decode all pods.
var byTie = lifecycle.Index{Name: "ties to other machines", Terms: func(o *lifecycle.Object) (terms []string) {
	if isLeased(o) {
		terms = append(terms, withLease)
	}
	if pod.HasHostPorts(o.Fields) {
		terms = append(terms, withHostPorts)
	}
	if len(pod.Shares(o.Fields)) > 0 {
		terms = append(terms, withShares)
	}
	return terms
}}

func isLeased(o *lifecycle.Object) bool { return o.Results["container"].Outputs.Has("status.fence") }

// tied returns the running pods with a term of byTie.
func (p *prediction) tied(term string) []*lifecycle.Object {
	return running(p.after, byTie.Find(p.after.cluster, podKind, term))
}

// withoutMoot removes most statements about pods that don't run even now, although they may take room. Only what would keep such a pod
// from coming back counts, if it has a machine to lose.
func (p *prediction) withoutMoot() []Statement {
	named := map[api.Key]bool{}
	for _, s := range p.statements {
		named[s.Object] = true
	}

	down := map[api.Key]*lifecycle.Object{}
	for o := range p.after.cluster.Find(podKind, func(o lifecycle.Outline) bool { return named[o.Key] }) {
		if o.Results["container"].Phase != lifecycle.PhaseDone {
			down[o.Key] = o
		}
	}

	return slices.DeleteFunc(p.statements, func(s Statement) bool {
		o := down[s.Object]
		return o != nil && (!s.Fate.Fails() || s.Fate == Stops || machineOf(o) == "")
	})
}

func about(o *lifecycle.Object, fate Fate, why string) Statement {
	return Statement{Object: o.Key, Parent: o.Fields.String(engine.FieldParent), Fate: fate, Why: why}
}

// pods predicts the fate of all pods but those that follow their volumes.
func (p *prediction) pods() {
	if !p.after.majority {
		for _, o := range p.tied(withLease) {
			if !p.isLost(machineOf(o)) {
				p.say(about(o, Stops, "its lease needs a majority of the voters"))
			}
		}
	}

	for _, o := range running(p.after, podsOn(p.after.cluster, p.after.lost)) {
		switch {
		case o.Fields.Has(pod.FieldMachine):
			p.say(about(o, Ends, "each machine has its own"))
		case o.Fields.Has(pod.FieldTicket):
			p.say(about(o, Ends, "this attempt of its job fails"))
		case pod.HasVolumes(o.Fields), pod.WaitsForImageVolume(o, p.after):
		case pod.WaitsForMachine(o.Fields):
			p.say(about(o, Waits, "it has onLoss: wait"))
		case !p.after.majority:
			p.say(about(o, Waits, noMajority))
		default:
			m := &mover{pods: []*lifecycle.Object{o}, after: grace.Wait(o.Fields.Duration("spec.grace"), grace.IsShort(o.Fields))}
			if isLeased(o) {
				m.after = max(m.after, leaseEnd(o.Fields))
			}
			p.movers = append(p.movers, m)
		}
	}
}

// addresses names the addresses of lost machines at which clients reach something.
func (p *prediction) addresses() {
	for _, machine := range p.after.lost {
		var uses []string
		if len(p.after.Objects("Site")) > 0 {
			uses = append(uses, "sites")
		}
		if slices.ContainsFunc(p.tied(withHostPorts), func(o *lifecycle.Object) bool {
			return machineOf(o) == machine || o.Fields.Bool("spec.network.publish")
		}) {
			uses = append(uses, "host ports")
		}

		if m, ok := p.after.Object(machineKey(machine)); ok && len(uses) > 0 {
			p.say(Statement{
				Subject: "address " + m.Status().String("status.address"), Fate: OnlyThere,
				Why: "clients of its " + finding.List(uses) + " need the address of another machine",
			})
		}
	}
}
