package site

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file finds valid routes and backends that get no requests.

const (
	pathLiteral = "PathLiteral"
	shareZero   = "ShareZero"
)

var unusedDocs = []finding.Doc{
	{Code: pathLiteral, Means: "A route's path looks like a pattern, as in /api/*, and is compared as plain text."},
	{Code: shareZero, Means: "A split takes all requests of a route, so its own backend gets none. Only `why` shows that."},
}

// patternMarks are the characters of patterns, queries and escapes that the path of a guard or a redirect must not have.
const patternMarks = "*?#%{}"

// literalPaths reports the paths that are written as for routers with wildcards, parameters or regular expressions.
func literalPaths(site api.Key, f api.Fields) (list []finding.Finding) {
	for _, r := range Routes(f) {
		if strings.ContainsAny(r.Path, patternMarks+"[|^") || strings.Contains(r.Path, "/:") {
			list = append(list, finding.Finding{
				Code: pathLiteral, Severity: finding.Notice,
				Sentence: fmt.Sprintf("%s: %s gets only requests that literally begin with %s, since paths have no patterns or queries",
					site, r.At, r.Path),
				Remedy: finding.Run("Keep only the segments before the pattern, with %s. They cover all paths below.", "peer edit "+site.String()),
			})
		}
	}
	return list
}

// warn implements [lifecycle.Admission.Warn].
func warn(d *lifecycle.Draft, e lifecycle.Edited) (list []string) {
	list = slices.Concat(portClashes(d, e), earlierExposures(d, e), abandonedRecords(e))
	if e.Key.Kind != table.Name {
		return list
	}
	for _, f := range literalPaths(e.Key, e.After) {
		list = append(list, f.Sentence)
	}
	return list
}

// withoutShare reports the routes whose split leaves nothing to the backend in their field to.
func withoutShare(o *lifecycle.Object) (list []finding.Finding) {
	for _, r := range Routes(o.Fields) {
		name, _, _ := strings.Cut(o.Fields.String(r.At+".to"), ":")
		if share, ok := r.Weights[name]; ok && share == 0 {
			list = append(list, finding.Hint(shareZero,
				fmt.Sprintf("%s: %s.split takes all requests for %s, so visitors don't see changes to %s", o.Key, r.At, r.Path, name),
				finding.Run("If the switch is over, name the right backend in "+r.At+".to, and remove the split with %s.",
					"peer edit "+o.Key.String())))
		}
	}
	return list
}
