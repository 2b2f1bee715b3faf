package loss

import (
	"cmp"
	"slices"
	"time"

	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/sched"
)

// mover is a pod that looks for another machine, or all pods of some volumes.
type mover struct {
	pods    []*lifecycle.Object
	volumes []volume.State
	heir    string // of the volumes
	after   time.Duration
	// isRival is set if it only competes for room, since its machine remains.
	isRival bool
	// need, fitting and why are the results of [pod.Room].
	need    sched.Need
	fitting []sched.Machine
	why     string
	// fits has the names of the fitting machines.
	fits map[string]bool
	// contested is set unless it finds room in any order.
	contested bool
}

func (m *mover) setRoom(need sched.Need, fitting []sched.Machine, why string) {
	m.need, m.fitting, m.why, m.fits = need, fitting, why, map[string]bool{}
	for _, machine := range fitting {
		m.fits[machine.Name] = true
	}
}

// findRoom fills in the room of all movers. The equal pods of a workload have the same, so one stands for all.
func (p *prediction) findRoom() {
	bySpec, models := map[string]*mover{}, make([]*mover, len(p.movers))
	for i, m := range p.movers {
		spec := m.pods[0].Key.String()
		if f := m.pods[0].Fields; f.Has(engine.FieldParent) && m.volumes == nil {
			spec = f[engine.FieldParent] + podset.Hash(f)
		}
		if bySpec[spec] == nil {
			bySpec[spec] = m
			m.setRoom(pod.Room(p.after, m.pods, m.heir))
		}
		models[i] = bySpec[spec]
		m.need, m.fitting, m.why, m.fits = models[i].need, models[i].fitting, models[i].why, models[i].fits
	}

	for i, m := range p.movers {
		if m == models[i] {
			m.contested = !m.alwaysFits(p.movers)
		}
		m.contested = models[i].contested
	}
}

// place makes the statements of the movers.
func (p *prediction) place() {
	p.findRoom()
	for _, m := range p.movers {
		fate, why := Back, ""
		switch {
		case m.isRival:
			continue
		case len(m.fitting) == 0:
			fate, why = Nowhere, m.why
		case m.contested:
			fate, why = Contested, "it competes with other pods for the remaining room"
			p.contest(m.volumes)
		case m.heir != "" && !m.fits[m.heir]:
			why = "it does not fit on " + m.heir + ", so its volumes move again, which takes longer"
		}

		for _, o := range m.pods {
			s := about(o, fate, why)
			if missing := p.lacks(o); missing != "" && fate != Nowhere {
				s.Fate, s.Why = Waits, missing
			}
			if s.Fate == Back {
				s.After = m.after
			}
			p.say(s)
		}
	}
}

// contest withdraws the promise of a failover, which begins only if the pods still fit then.
func (p *prediction) contest(volumes []volume.State) {
	for i, s := range p.statements {
		if slices.ContainsFunc(volumes, func(v volume.State) bool { return v.Key == s.Object }) {
			p.statements[i].Fate, p.statements[i].After, p.statements[i].Why = Contested, 0, "it fails over only if its pods find room"
		}
	}
}

// alwaysFits reports whether the mover finds room, in whatever order all movers are placed.
//
// To keep it off some machines, the others must fill each of them. Each other mover goes to one machine, and does a part of that work.
// If their largest pressures sum to less than the number of machines, one stays open. That holds for any subset of the fitting machines, so
// the roomiest are tried first.
func (m *mover) alwaysFits(all []*mover) bool {
	const rounding = 1e-9 // of a sum; it counts against the mover
	unit := commonUnit(all)
	type column struct {
		pressures []float64 // by mover
		sum       float64
	}
	var columns []column
	for _, machine := range m.fitting {
		c := column{pressures: make([]float64, len(all))}
		for i, other := range all {
			c.pressures[i] = m.pressureOf(other, machine, unit)
			c.sum += c.pressures[i]
		}
		if c.sum < 1-rounding {
			return true
		}
		columns = append(columns, c)
	}
	slices.SortStableFunc(columns, func(a, b column) int { return cmp.Compare(a.sum, b.sum) })

	largest := make([]float64, len(all))
	for n, c := range columns {
		total := 0.0
		for i, pressure := range c.pressures {
			largest[i] = max(largest[i], pressure)
			total += largest[i]
		}
		if total < float64(n+1)-rounding {
			return true
		}
	}
	return false
}

// commonUnit returns the greatest amounts that divide the needs of all movers, or 0 where none has a need.
func commonUnit(all []*mover) (unit sched.Need) {
	gcd := func(a, b int64) int64 {
		for b != 0 {
			a, b = b, a%b
		}
		return a
	}
	for _, m := range all {
		unit.CPU, unit.Memory = gcd(unit.CPU, m.need.CPU), gcd(unit.Memory, m.need.Memory)
	}
	return unit
}

// pressureOf returns how much another mover does to keep this one off a machine, from 0 to 1.
func (m *mover) pressureOf(other *mover, machine sched.Machine, unit sched.Need) float64 {
	if other == m || !other.fits[machine.Name] {
		return 0
	}
	if m.excludes(other) {
		return 1
	}

	part := func(taken, slack, unit int64) float64 {
		if taken == 0 {
			return 0
		}
		return float64(taken/unit) / float64(max(slack, 0)/unit+1) // the others must take a unit more than the slack holds
	}
	cpu := part(other.need.CPU, machine.CPU-machine.UsedCPU-m.need.CPU, unit.CPU)
	memory := part(other.need.Memory, machine.Memory-machine.UsedMemory-m.need.Memory, unit.Memory)
	return min(max(cpu, memory), 1)
}

// excludes reports whether two movers can't share a machine, however large that is.
func (m *mover) excludes(other *mover) bool {
	if slices.ContainsFunc(m.need.Ports, func(port uint16) bool { return slices.Contains(other.need.Ports, port) }) {
		return true
	}
	for _, a := range m.pods {
		apart := func(b *lifecycle.Object) bool {
			return a.Fields.Has("spec.apart") && a.Key.Namespace == b.Key.Namespace && a.Fields["spec.apart"] == b.Fields["spec.apart"]
		}
		if slices.ContainsFunc(other.pods, apart) {
			return true
		}
	}
	return false
}
