package site

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func edit(kind string, f api.Fields) lifecycle.Edited {
	return lifecycle.Edited{Key: api.Key{Kind: kind, Namespace: "home", Name: "hub"}, After: f}
}

// lastOf returns the last of some edits as a draft, in a cluster that has the others.
func lastOf(edits ...lifecycle.Edited) (*lifecycle.Draft, lifecycle.Edited) {
	cluster, last := kindtest.NewCluster(), edits[len(edits)-1]
	for _, e := range edits[:len(edits)-1] {
		cluster.All = append(cluster.All, &lifecycle.Object{Key: e.Key, Fields: e.After})
	}
	return &lifecycle.Draft{Cluster: cluster, Edits: []lifecycle.Edited{last}}, last
}

func TestAnUndeclaredPortOfAMachineNeedsPrivilegeInAnyOrder(t *testing.T) {
	var (
		hub      = edit("Deployment", api.Fields{"spec.host": `["network"]`, "spec.labels.app": `"hub"`})
		ordinary = edit("Deployment", api.Fields{"spec.labels.app": `"hub"`})
		anyPort  = edit("Service", api.Fields{"spec.select.app": `"hub"`})
		declares = edit("Service", api.Fields{"spec.select.app": `"hub"`, "spec.ports.a.port": "81"})
		route    = edit("Site", api.Fields{"spec.to": `"hub:81"`})
		login    = edit("Site", api.Fields{"spec.to": `"web:80"`, "spec.auth.forward": `"hub:81/"`})
		first    = edit("Site", api.Fields{"spec.to": `"web:80"`, "spec.auth.forward": `"web:80/"`, "spec.auth.askFirst": `["hub:81/"]`})
	)
	const said = "leads to port 81 of a machine"

	for i, edits := range [][]lifecycle.Edited{
		{hub, anyPort, route}, {hub, anyPort, login}, {hub, route, anyPort}, {hub, declares}, {hub, declares, route, anyPort},
		{hub, anyPort, first},
	} {
		if why := privilege(lastOf(edits...)); !strings.Contains(why, said) {
			t.Errorf("case %d: got %q", i, why)
		}
	}
	for i, edits := range [][]lifecycle.Edited{{hub, declares, route}, {hub, anyPort}, {ordinary, anyPort, route}} {
		if why := privilege(lastOf(edits...)); why != "" {
			t.Errorf("harmless case %d: got %q", i, why)
		}
	}

	// The workload itself needs the privilege, so its author learns of the rest.
	for i, edits := range [][]lifecycle.Edited{{route, anyPort, hub}, {declares, ordinary, hub}} {
		if got := warn(lastOf(edits...)); len(got) != 1 || !strings.Contains(got[0], said) {
			t.Errorf("case %d warns of %q", i, got)
		}
	}
}

func TestAskingAnotherNamespaceFirstNeedsPrivilege(t *testing.T) {
	site := edit("Site", api.Fields{"spec.to": `"web:80"`, "spec.auth.forward": `"web:80/"`, "spec.auth.askFirst": `["ban.edge:80/"]`})
	if why, want := privilege(lastOf(site)), "sends requests to namespace edge"; !strings.Contains(why, want) {
		t.Errorf("got %q, want %q", why, want)
	}
}

func TestAHostPortOfTheSitesGetsAWarning(t *testing.T) {
	web, site := edit("Deployment", api.Fields{"spec.containers.a.hostPorts.http": "80"}), edit("Site", api.Fields{})
	for _, got := range [][]string{warn(lastOf(site, web)), warn(lastOf(web, site))} {
		if len(got) != 1 || !strings.Contains(got[0], "host port 80") {
			t.Errorf("it warns of %q", got)
		}
	}
	if got := warn(lastOf(web)); len(got) > 0 {
		t.Errorf("without a site, it warns of %q", got)
	}
}
