package loss

import (
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/voters"
)

// leaseEnd is how long a successor waits for the lease of a dead machine.
const leaseEnd = voters.LeaseLength + 2*time.Second

const podKind = "Pod"

const noMajority = "no majority of the voters remains"

func machineOf(o *lifecycle.Object) string {
	name, _ := o.Field("status.machine")
	return strings.Trim(name, `"`)
}

// running returns the pods that have a machine, and should run.
func running(c lifecycle.Cluster) (list []*lifecycle.Object) {
	for _, o := range c.Objects(podKind) {
		if !o.Deleted && machineOf(o) != "" && o.Fields.String("lifecycle.target") != api.TargetStopped && !pod.Finished(o, c) {
			list = append(list, o)
		}
	}
	return list
}

// withoutMoot removes most statements about pods that don't run even now, although they may take room. Only what would keep such a pod
// from coming back counts, if it has a machine to lose.
func (p *prediction) withoutMoot() []Statement {
	down := map[api.Key]*lifecycle.Object{}
	for _, o := range p.after.Objects(podKind) {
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
	for _, o := range running(p.after) {
		leased := o.Results["container"].Outputs.Has("status.fence")
		switch {
		case !p.isLost(machineOf(o)):
			if leased && !p.after.majority {
				p.say(about(o, Stops, "its lease needs a majority of the voters"))
			}
		case o.Fields.Has(pod.FieldMachine):
			p.say(about(o, Ends, "each machine has its own"))
		case o.Fields.Has(pod.FieldTicket):
			p.say(about(o, Ends, "this attempt of its job fails"))
		case pod.HasVolumes(o.Fields):
		case pod.WaitsForMachine(o.Fields):
			p.say(about(o, Waits, "it has onLoss: wait"))
		case !p.after.majority:
			p.say(about(o, Waits, noMajority))
		default:
			m := &mover{pods: []*lifecycle.Object{o}, after: detection + o.Fields.Duration("spec.grace")}
			if leased {
				m.after = max(m.after, detection+leaseEnd)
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
		if slices.ContainsFunc(running(p.after), func(o *lifecycle.Object) bool {
			return pod.HasHostPorts(o.Fields) && (machineOf(o) == machine || o.Fields.Bool("spec.network.publish"))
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
