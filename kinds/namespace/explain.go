package namespace

import (
	"fmt"
	"strings"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

const (
	quotaUsed   = "QuotaUsed"
	overQuota   = "OverQuota"
	forkOverdue = "ForkOverdue"
)

func explainer() lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: []finding.Doc{
			{Code: quotaUsed, Means: "How much of its quota the namespace uses."},
			{Code: overQuota, Means: "The namespace uses more than its quota, or has workloads without a limit. They keep running. " +
				"That follows a lowered quota, concurrent changes, or pods that a loop added. Changes that ask for no more are " +
				"still accepted."},
			{Code: forkOverdue, Means: "A fork has not been deleted at its end. That waits for a majority of the voters. It is left to a " +
				"person if an ordinary project has got the same name, as in a partition."},
		},
		Remains:  "that removed only its settings, and none of the objects in it",
		Describe: describeFork,
		Findings: func(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
			return append(usageOf(s.Cluster, of.Object), overdueFork(s, of.Object)...)
		},
	}
}

func usageOf(c lifecycle.Cluster, o *lifecycle.Object) []finding.Finding {
	if o.Deleted || len(o.Fields.Sub("spec.quota")) == 0 {
		return nil
	}

	f := finding.Finding{Code: quotaUsed, Severity: finding.Notice, Figures: map[string]string{}}
	used, verb := newLedger(c, o.Key.Name).total(), "uses"
	var parts []string
	for i, r := range resources {
		quota, limited := r.quota(o.Fields)
		if !limited {
			continue
		}

		f.Figures[r.name] = r.text(used[i].amount)
		part := fmt.Sprintf("%s %s of %s", r.name, r.text(used[i].amount), r.text(quota))
		if used[i].unlimited > 0 {
			part += fmt.Sprintf(" (%s without a limit: %.0f)", r.holders, used[i].unlimited)
		}
		parts = append(parts, part)
		if used[i].amount > quota || used[i].unlimited > 0 {
			f.Code, f.Severity, verb = overQuota, finding.Warning, "is over its quota:"
		}
	}

	f.Sentence = fmt.Sprintf("%s %s %s", o.Key, verb, strings.Join(parts, ", "))
	if f.Code == overQuota {
		f.Remedy = finding.Run("Delete, reduce or limit its workloads and volumes, or raise the quota with %s.", "peer edit "+o.Key.String())
	}
	return []finding.Finding{f}
}
