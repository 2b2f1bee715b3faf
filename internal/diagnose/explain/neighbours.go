package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// This file finds causes in the workloads beside a failing one. They affect it through a queue or a database, and it never calls them.

// neighbours returns the other pods in the namespace of some objects, if those include a pod.
func neighbours(e *Explainer, related []engine.Seen) (list []*lifecycle.Object) {
	if !includesPod(related) {
		return nil
	}

	known := map[string]bool{}
	for _, s := range related {
		known[OwnerOf(s).String()] = true
	}
	isOther := func(o lifecycle.Outline) bool {
		return o.Key.Namespace == related[0].Object.Key.Namespace && !known[cmp.Or(o.Parent, o.Key.String())] && !e.hidden(o.Key)
	}
	for o := range lifecycle.Find(e.scene.Cluster, "Pod", isOther) {
		if len(list) == maxRelated {
			break
		}
		if !o.Deleted {
			list = append(list, o)
		}
	}
	return list
}

// otherClient is a neighbour that uses the same server.
type otherClient struct {
	engine.Seen
	server api.Key
}

// otherClients returns the running neighbours that share a server of their namespace with some objects.
func otherClients(e *Explainer, related []engine.Seen) (list []otherClient) {
	used := map[api.Key]bool{}
	for _, s := range related[:min(len(related), maxRelated)] {
		for _, server := range serversBeside(e, s) {
			used[server] = true
		}
	}
	if len(used) == 0 {
		return nil
	}

	for _, o := range neighbours(e, related) {
		s, ok := e.see(o.Key)
		if !ok || !hasStarted(s) {
			continue
		}
		servers := serversBeside(e, s)
		if i := slices.IndexFunc(servers, func(key api.Key) bool { return used[key] }); i >= 0 {
			list = append(list, otherClient{s, servers[i]})
		}
	}
	return list
}

// serversBeside returns the servers in an object's namespace that it has looked up or requires.
func serversBeside(e *Explainer, s engine.Seen) (keys []api.Key) {
	for _, f := range affecting(e, s) {
		if f.Suspects {
			keys = append(keys, f.Because)
		}
	}
	for _, group := range e.supports(s) {
		if s.Kind.Table.HasContainers && !group.Vital { // the vital ones are configs and secrets
			keys = append(keys, group.Keys...)
		}
	}

	return slices.DeleteFunc(keys, func(key api.Key) bool {
		_, exists := e.see(key)
		return !exists || key.Namespace != s.Object.Key.Namespace || e.hidden(key)
	})
}

// errorsOfOtherClients quotes one error of each workload that shares a server with some objects. Ongoing errors come first.
func errorsOfOtherClients(e *Explainer, related []engine.Seen) (list []finding.Finding) {
	clients, told := otherClients(e, related), map[api.Key]bool{}
	quote := func(matches func(finding.Finding) bool) {
		for _, c := range clients {
			owner := OwnerOf(c.Seen)
			for _, f := range e.observed[c.Object.Key] {
				isError := f.Figures["line"] != "" && matches(f)
				if !isError || f.Machine != c.Kind.MachineOf(c.Object) || told[owner] || len(list) == maxHints {
					continue
				}

				f.Code, f.Severity = finding.ErrorBeside, finding.Notice
				f.Sentence = fmt.Sprintf("%s also uses %s, and pods may need its work; %s", owner, c.server, f.Sentence)
				f.Remedy = finding.Run("See with %s whether it still works, and restart it if not.", "peer logs "+c.Object.Key.String())
				list, told[owner] = append(list, f), true
			}
		}
	}

	quote(func(f finding.Finding) bool { return f.Figures[finding.FigureOngoing] != "" })
	quote(func(f finding.Finding) bool { return f.Figures[finding.FigureFailure] != "" && isHint(e.scene, f) })
	return list
}

// changedJobs reports the jobs that a person has added or changed after the creation of the first related object, and before a
// failure began. They must have run since. began is zero if that time is unknown.
func changedJobs(e *Explainer, related []engine.Seen, began time.Time, told []finding.Finding) (list []finding.Finding) {
	for _, o := range neighbours(e, related) {
		key, err := e.scene.Parse(o.Fields.String(engine.FieldParent))
		same := func(f finding.Finding) bool { return f.Object == key }
		if err != nil || e.hidden(key) || slices.ContainsFunc(slices.Concat(told, list), same) {
			continue
		}

		job, ok := e.see(key)
		if !ok || !job.Kind.Explainer.Batch {
			continue
		}

		c, ok := lastChange(job)
		created, _ := e.edited(related[0].Object.Key)
		inTime := c.at.Sub(created) >= together && c.at.Before(cmp.Or(began, e.scene.Now)) && e.scene.Now.Sub(c.at) < recentChange
		if !ok || !inTime || !o.Results["container"].Finished.After(c.at) {
			continue
		}

		verb := "changed"
		if c.creates {
			verb = "created"
		}
		list = append(list, finding.Finding{
			Object: key, Code: finding.JobChangedBeside, Severity: finding.Notice, Since: c.at,
			Sentence: fmt.Sprintf("%s %s %s %s ago, and it has run since", c.author, verb, key, e.scene.Ago(c.at)),
			Remedy:   finding.Run("See with %s whether it changes data that the pods need.", fmt.Sprintf("peer get %s -o yaml", key)),
		})
	}

	slices.SortStableFunc(list, func(a, b finding.Finding) int { return b.Since.Compare(a.Since) })
	return list[:min(len(list), maxHints)]
}
