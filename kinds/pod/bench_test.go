package pod

import (
	"maps"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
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

// Services and names ask for the entry of a pod at each of its changes.
func BenchmarkEntry(b *testing.B) {
	g, err := lifecycle.NewGraph("Pod", Kind().Targets, Kind().Loops)
	if err != nil {
		b.Fatal(err)
	}
	o := podOn("a", "fd00::a:0:1", "a")
	o.Fields = effective(api.Fields{"spec.containers.app.ports.http": "8080", "spec.labels.app": `"web"`})
	b.ReportAllocs()
	for b.Loop() {
		Entry(o, g)
	}
}
