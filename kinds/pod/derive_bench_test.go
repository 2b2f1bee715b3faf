package pod

import (
	"maps"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
)

// The engine derives the fields of a pod at each evaluation.
func BenchmarkDerive(b *testing.B) {
	plain := api.Fields{
		"spec.containers.app.image": `"web:1"`, "spec.containers.app.ports.http": "8080", "spec.containers.app.resources.memory": `"64Mi"`,
	}
	probed := api.Fields{"spec.containers.app.probes.readiness.tcp": "8080", "spec.containers.app.hostPorts.http": "80"}
	maps.Copy(probed, plain)

	for name, spec := range map[string]api.Fields{"plain": plain, "probed": probed} {
		b.Run(name, func(b *testing.B) {
			o, c, derive := podOn("a", "fd00::a:0:1", "a"), kindtest.NewCluster(), Kind().Derive
			o.Fields = effective(spec)
			b.ReportAllocs()
			for b.Loop() {
				derive(o, c)
			}
		})
	}
}
