package pod

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/lifecycle"
)

// Kind returns the kind Pod. Each loop has its own file. The order of the loops has no meaning,
// since the steps declare their order.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table: table,
		Targets: []lifecycle.Target{
			{Name: api.TargetStopped, Goal: true, Requires: []string{"address", "storage"},
				Doc: "The pod keeps its machine, its address and its volumes, but runs no containers."},
			{Name: api.TargetRunning, Goal: true, Requires: []string{"container"},
				Doc: "All containers run that should."},
		},
		Loops: []lifecycle.Loop{
			scheduler(), admission(), image(), address(), networking(), storage(), sharing(), objects(), data(), container(), readiness(),
		},
		Derive:  alias.WithRival(deriveFields),
		Sources: Sources,
		Uses:    Effects,
		Needs:   Volumes,
		Implies: provideImageVolume,
		Reserve: Reservation,
		Unique:  alias.Unique,
		Vet:     vet,
		Kin:     Kin,

		Exclusive: Published, Sharing: Sharing,
		Explainer: explainingImageVolume(explainer()),
		Admission: lifecycle.Admission{Warn: warn, Privilege: foreignPorts},
	}
}
