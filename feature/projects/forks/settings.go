package forks

import (
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/internal/hostname"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

const (
	// none empties the list of hosts, or of exits.
	none         = "none"
	defaultSleep = 15 * time.Minute
)

// settingsFor returns the settings that a request gives its fork, and whether that exists.
func settingsFor(c *peer.Core, req *apiv1.ForkRequest) (f fork.Fork, exists bool, fault *api.Error) {
	cluster, name, source := c.Cluster(nil), req.GetName(), req.GetSource()
	f, exists = fork.Of(cluster, name)
	above, isCopy := fork.Of(cluster, source)
	copiesSites := (req.GetPublic() && !f.Public) || slices.ContainsFunc(req.GetHosts(), func(host string) bool { return host != none })
	switch {
	case len(confine.Objects(c, source)) == 0 && (!exists || req.GetRefresh() || copiesSites):
		const format = "the project %s has no objects; `peer get namespaces` lists the projects, and `peer rollback project/%[1]s` " +
			"brings back a deleted one"
		return f, exists, api.Errorf(api.NotFound, format, source)
	case isCopy: // its admins could otherwise let out the secrets of its source
		return f, exists, api.Errorf(api.Invalid, "%s is a fork itself; nothing was changed. Fork its source %s instead", source, above.Source)
	case isTaken(c, name) && f.Source != source:
		return f, exists, noFork(req)
	case !exists:
		f = fork.Fork{Name: name, Source: source, Sleep: defaultSleep}
	}

	if req.Public != nil {
		f.Public = req.GetPublic()
	}
	if req.SleepMs != nil {
		f.Sleep = time.Duration(req.GetSleepMs()) * time.Millisecond
	}
	if req.LifetimeMs != nil {
		f.Lifetime = time.Duration(req.GetLifetimeMs()) * time.Millisecond
	}
	f.Ends = cluster.Now().Add(f.Lifetime).Round(time.Second)

	if f.Exits, fault = exitsWith(c, f.Exits, req.GetAllow()); fault == nil && len(req.GetHosts()) > 0 {
		f.Hosts, fault = hostsFor(cluster, f, req.GetHosts())
	}
	return f, exists, fault
}

// isTaken reports whether a project has a Namespace, or any object.
func isTaken(c *peer.Core, name string) bool {
	return confine.Written(c, fork.Key(name)) != nil || len(confine.Objects(c, name)) > 0
}

func noFork(req *apiv1.ForkRequest) *api.Error {
	const format = "%s exists, and is no fork of %s; nothing was changed. Choose another name"
	return api.Errorf(api.AlreadyExists, format, req.GetName(), req.GetSource())
}

func exitsWith(c *peer.Core, exits []fork.Exit, added []string) ([]fork.Exit, *api.Error) {
	for _, text := range added {
		if text == none {
			exits = nil
			continue
		}

		exit, err := fork.ParseExit(text)
		if err != nil {
			return nil, api.Errorf(api.Invalid, "--allow: %w", err)
		}
		if project := projectOf(c, exit.Host); project != "" {
			return nil, api.Errorf(api.Invalid, "--allow: %s is a name in the cluster; write project/%s, with the port if you like", text, project)
		}
		if !slices.Contains(exits, exit) {
			exits = append(exits, exit)
		}
	}
	return exits, nil
}

// projectOf returns the project of a host such as db.shop or db.shop.svc, or "" if it names no object of the cluster.
func projectOf(c *peer.Core, host string) string {
	labels := append(strings.Split(host, "."), "", "")
	isNamed := func(key api.Key) bool { return key.Name == labels[0] && key.Namespace == labels[1] }
	if slices.Contains([]string{"", "svc", "pod"}, labels[2]) && slices.ContainsFunc(c.Existing(), isNamed) {
		return labels[1]
	}
	return ""
}

// hostsFor returns [fork.Fork.Hosts] for the values of --host. A host by itself is for the source's only site.
func hostsFor(c lifecycle.Cluster, f fork.Fork, values []string) (map[string]string, *api.Error) {
	named, firsts, taken := hostsIn(c, f)
	hosts := map[string]string{}
	for _, value := range slices.DeleteFunc(slices.Clone(values), func(v string) bool { return v == none }) {
		theirs, ours, isPair := strings.Cut(value, "=")
		theirs, ours = hostname.Canonical(theirs), hostname.Canonical(ours)
		if !isPair {
			ours = theirs
		}
		if !isPair && len(firsts) == 1 {
			theirs = firsts[0]
		}

		switch {
		case slices.ContainsFunc(strings.Split(ours, "."), func(label string) bool { return api.CheckName(label) != nil }):
			return nil, api.Errorf(api.Invalid, "--host: %q is not the name of one host; write it as in pr-42.example.com", ours)
		case taken[ours]:
			return nil, api.Errorf(api.Invalid, "--host: %s belongs to a site of another project; choose a new host", ours)
		case hosts[theirs] != "" || slices.Contains(slices.Collect(maps.Values(hosts)), ours):
			return nil, api.Errorf(api.Invalid, "--host %s: each host of %s takes one host of the fork, and no two the same", value, f.Source)
		case len(named) > 0 && !slices.Contains(named, theirs):
			return nil, api.Errorf(api.Invalid, "--host %s: the sites of %s have the hosts %s; say which it replaces, as in --host %s=%s",
				value, f.Source, strings.Join(named, ", "), named[0], ours)
		}
		hosts[theirs] = ours
	}
	return hosts, nil
}

// hostsIn returns all hosts of the source's sites for visitors, the first one of each such site, and the hosts of all sites
// outside the fork.
func hostsIn(c lifecycle.Cluster, f fork.Fork) (named, firsts []string, taken map[string]bool) {
	taken = map[string]bool{}
	for _, o := range c.Objects(site.All().Kind) {
		if o.Deleted || o.Key.Namespace == f.Name || site.IsInternal(o.Fields) {
			continue
		}

		hosts := strings.Fields(strings.ToLower(strings.Join(o.Fields.Strings(fieldHosts), " ")))
		for _, host := range hosts {
			taken[host] = true
		}
		if len(hosts) == 0 {
			hosts = []string{fork.AnyHost}
		}
		if o.Key.Namespace == f.Source {
			named, firsts = append(named, hosts...), append(firsts, hosts[0])
		}
	}
	return named, firsts, taken
}

const fieldHosts = "spec.hosts"
