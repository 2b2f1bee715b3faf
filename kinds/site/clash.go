package site

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// portClashes warns of a workload that wants a port of the sites, and of a new site while a workload has one.
func portClashes(d *lifecycle.Draft, e lifecycle.Edited) (list []string) {
	const remedy = "publish another port, or let a Site lead to it"

	port := sitePortIn(e.After)
	if port != 0 && slices.Contains(workloadKinds, e.Key.Kind) && len(afterDraft(d, withAnySpec, anywhere, table.Name)) > 0 {
		return []string{fmt.Sprintf("%s wants host port %d, so it can't start on a machine that serves the cluster's sites; %s",
			e.Key, port, remedy)}
	}
	if !createsSite(e) {
		return nil
	}
	if first := slices.IndexFunc(d.Edits, createsSite); first >= 0 && d.Edits[first].Key != e.Key {
		return nil // that one gets the same warnings
	}

	for _, o := range afterDraft(d, withSitePort, anywhere, workloadKinds...) {
		port := sitePortIn(o.Fields)
		if pod.Owner(o) != o.Key.String() || d.Live(o.Key) == nil {
			continue
		}
		list = append(list, fmt.Sprintf("%s has host port %d, and takes the visitors of sites there; %s", o.Key, port, remedy))
	}
	return list
}

func createsSite(e lifecycle.Edited) bool {
	return e.Key.Kind == table.Name && e.Before == nil && e.After != nil
}

// sitePortIn returns a host port of a spec at which sites listen, or 0.
func sitePortIn(f api.Fields) uint16 {
	for _, p := range pod.HostPorts(f) {
		if p.Host == 80 || p.Host == 443 {
			return p.Host
		}
	}
	return 0
}
