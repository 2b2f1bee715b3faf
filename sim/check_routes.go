package sim

import (
	"fmt"
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	machinekind "starling.dev/starling/kinds/machine"
)

// misrouted returns a machine whose routes differ from those that all machines and pods of the log need, or "". No result shows
// whether a machine has followed a change.
func misrouted(w *World) string {
	core := w.members()[0].core
	needed := api.Fields(machinekind.RoutesOf(core.Cluster(nil), core.Objects("Pod")))
	prefixes := map[string][]string{}
	for name := range needed { // the order has no effect
		for _, text := range needed.Strings(name) {
			if _, err := netip.ParsePrefix(text); err == nil {
				prefixes[name] = append(prefixes[name], text+" at "+name)
			}
		}
	}

	for _, m := range w.members() {
		var have, want []string
		for _, r := range m.host.routes.Routes {
			have = append(have, r.Prefix.String()+" at "+r.Machine)
		}
		for name, list := range prefixes { // sorted below
			if name != m.core.Self().Name {
				want = append(want, list...)
			}
		}
		slices.Sort(have)
		slices.Sort(want)
		if !slices.Equal(have, want) && !w.ranks.stolen[m] {
			return fmt.Sprintf("%s routes %v, and the log needs %v", m.name, have, want)
		}
	}
	return ""
}
