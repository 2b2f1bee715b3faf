package forks

import (
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/peer"
)

// remark adds notes about the settings of a request that may surprise the caller.
func (d *draft) remark(c *peer.Core, req *apiv1.ForkRequest) {
	note := func(format string, args ...any) { d.notes = append(d.notes, fmt.Sprintf(format, args...)) }

	isWorkload := func(key api.Key) bool { return c.Catalog().Table(key.Kind).IsWorkload() }
	if d.existed && !slices.ContainsFunc(keysOf(c, d.settings.Name), isWorkload) {
		note("it has no apps; deploy some, or run `peer delete project/%s --with-data` and fork again", d.settings.Name)
	}

	for _, text := range req.GetAllow() {
		if exit, _ := fork.ParseExit(text); exit.Project != "" && len(confine.Objects(c, exit.Project)) == 0 {
			note("%s leads nowhere yet, since that project has no objects", text)
		}
	}

	for _, host := range slices.Sorted(maps.Values(d.settings.Hosts)) {
		if len(req.GetHosts()) > 0 && isServedElsewhere(c, d.settings.Name, host) {
			note("the fork takes the visitors of %s from another project's site, which has a wildcard or no hosts", host)
		}
	}
}

// isServedElsewhere reports whether a site outside of a namespace answers for a host that it does not name.
func isServedElsewhere(c *peer.Core, namespace, host string) bool {
	covers := func(theirs string) bool { return site.Takes(host, theirs) }
	for _, o := range c.Cluster(nil).Objects(site.All().Kind) {
		hosts, isOther := o.Fields.Strings(fieldHosts), !o.Deleted && o.Key.Namespace != namespace
		if isOther && !site.IsInternal(o.Fields) && (len(hosts) == 0 || slices.ContainsFunc(hosts, covers)) {
			return true
		}
	}
	return false
}
