package namespace

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

var forkFields = []api.Field{
	{Path: fork.FieldSource, Type: api.TypeString,
		Doc: "The project that the fork is a copy of."},
	{Path: fork.FieldHosts, Type: api.TypeStrings,
		Doc: "The hosts of its sites, each as SOURCE-HOST=HOST. The source's host * is that of a site without hosts. A site with none " +
			"of these is left out, unless it is internal."},
	{Path: fork.FieldPublic, Type: api.TypeBool,
		Doc: "Whether its sites admit visitors without the password of the user " + fork.LoginUser + " in the secret " +
			fork.LoginSecret + ". That password replaces the site's own auth.basic; a route keeps its own."},
	{Path: fork.FieldAllow, Type: api.TypeStrings,
		Doc: "The destinations that its pods may reach: hosts, also as *.example.com or *, addresses, ranges, and project/NAME, each " +
			"with an optional :PORT. Only the hosts resolve outside the cluster. A host opens the addresses that a pod has looked up " +
			"for it, with all else that they serve. Each stays open for at least an hour, or until the peer restarts; while that is " +
			"away, no such name resolves. A machine keeps at most 1024 of them open for a fork. No range leads to pods, but one with a " +
			"machine's address leads to its sites and published ports. Allows still apply."},
	{Path: fork.FieldSleep, Type: api.TypeDuration,
		Doc: "The spec.sleep of its deployments that have ports, and none of their own."},
	{Path: fork.FieldLifetime, Type: api.TypeDuration,
		Doc: "How long it lasts after the last apply, deploy or `peer fork`."},
	{Path: fork.FieldEnds, Type: api.TypeTime,
		Doc: "When it is deleted with its data. That follows the clock of the first voter. It needs a majority of the voters, and so does " +
			"`peer fork` when it moves or removes the end. A fork whose name an ordinary project has got too, as in a partition, stays."},
}

var forkGroup = api.Group{Path: fork.Group,
	Doc: "Makes the namespace a fork. Only `peer fork` changes these fields, and the Namespace goes with the fork's last object. " +
		"Its name then takes no specs until it is forked again, or lifted. A fork can't be the source of another. " +
		"Its pods reach only each other, its internal sites, and the destinations of allow. " +
		"Each spec that is written to it loses the settings that bypass the fence: host, interfaces, routes, nameservers, devices, cdi, " +
		"privileged, anySyscall, setuid, added capabilities, rtprio, and references to objects of other namespaces. It also loses " +
		"schedules, updates, access, published ports, pools, links, backups, copies, failover, a site's dns, tls.acme.dns, " +
		"tls.default and canonicalHost, and ipv4: clat becomes masquerade. " +
		"Shares and writable directories of machines become empty volumes. Other mounts of machines go, except for the time zone. " +
		"Alerts and objects of custom kinds are left out, and so are the values of secrets that only left-out parts use. " +
		"The names of the source's services are rewritten where they end in .svc or .pod, follow // or @, or are a whole value, " +
		"but not in a config's files. The machines send no alerts about it, and don't ship its logs. They still pull its " +
		"images, order its certificates, and run the cluster's custom steps for it."}

func describeFork(s *lifecycle.Scene, of lifecycle.Subject) []string {
	if f, is := fork.Read(of.Object.Key.Name, of.Object.Fields); is {
		return f.Describe(s.Now)
	}
	return nil
}

// overdueAfter is how long the deletion of a fork may take to begin.
const overdueAfter = time.Minute

func overdueFork(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	f, isFork := fork.Read(o.Key.Name, o.Fields)
	if !isFork || o.Deleted || f.Ends.IsZero() || s.Now.Sub(f.Ends) < overdueAfter {
		return nil
	}
	return []finding.Finding{{
		Code: forkOverdue, Severity: finding.Warning, Since: f.Ends,
		Sentence: "the fork " + f.Name + " is past its end; either the voters have no majority, or an ordinary project shares its name",
		Remedy: finding.Advise("See `peer volume ls`. Keep it with `peer fork --lift %s`, or run `peer delete project/%[1]s --with-data`.",
			f.Name),
	}}
}
