package shutdown

import (
	"slices"

	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// dependants holds, by ID, the pods that require a pod.
type dependants map[string][]string

// dependantsAmong leaves out the requirements that form a cycle. find returns the object that a requirement names.
func dependantsAmong(pods []*lifecycle.Object, find func(string) (*lifecycle.Object, bool)) dependants {
	all := dependants{}
	for _, user := range pods {
		for _, name := range pod.Required(user.Fields) {
			required, ok := find(name)
			for _, o := range pods {
				if ok && pod.Provides(o, required) {
					all[o.ID] = append(all[o.ID], user.ID)
				}
			}
		}
	}

	acyclic := dependants{}
	for id, users := range all {
		for _, user := range users {
			if !all.leads(user, id, map[string]bool{}) {
				acyclic[id] = append(acyclic[id], user)
			}
		}
	}
	return acyclic
}

func (d dependants) leads(from, to string, visited map[string]bool) bool {
	visited[from] = true
	return from == to || slices.ContainsFunc(d[from], func(next string) bool { return !visited[next] && d.leads(next, to, visited) })
}
