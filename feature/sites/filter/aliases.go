package filter

import (
	"net/http"

	"starling.dev/starling/kinds/site/routing"
)

// screenAliases removes the headers that a program may take for others, or refuses their request. policy is [routing.Options.Aliases].
func screenAliases(w http.ResponseWriter, r *http.Request, policy string) (ok bool) {
	for name := range r.Header {
		if spelled(name) == name {
			continue
		}
		if policy == routing.AliasesRefuse {
			refuse(w, http.StatusBadRequest, "the name of the header %s may have only letters, digits and hyphens", name)
			return false
		}
		delete(r.Header, name)
	}
	return true
}
