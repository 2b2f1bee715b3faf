package inspect

import (
	"cmp"
	"slices"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/lifecycle/finding"
)

// verdictExits lists the exit codes of verdicts, worst first.
var verdictExits = []struct {
	verdict string
	code    int
}{{"blocked", exit.Blocked}, {"failed", exit.Failed}, {"progressing", exit.Progressing}}

// byVerdict returns the exit status for the worst of the verdicts, or nil if all objects have converged.
func byVerdict(verdicts ...string) error {
	for _, e := range verdictExits {
		if slices.Contains(verdicts, e.verdict) {
			return &exit.Status{Code: e.code}
		}
	}
	return nil
}

// strictFlag adds the flag that makes findings count for the exit code.
func strictFlag(cmd *cobra.Command, strict *bool) {
	cmd.Flags().BoolVar(strict, "strict", false, "exit with 7 if the steps are done, but a finding is a warning or critical")
}

// bySeverity returns the exit status of --strict for converged objects whose worst findings have these severities.
func bySeverity(strict bool, severities ...string) error {
	if strict && slices.ContainsFunc(severities, func(s string) bool { return s != "" && finding.ParseSeverity(s) > finding.Notice }) {
		return &exit.Status{Code: exit.Findings}
	}
	return nil
}

// byStates returns the exit status for the worst of some objects.
func byStates(strict bool, objects []*apiv1.ObjectState) error {
	var verdicts, severities []string
	for _, o := range objects {
		verdicts = append(verdicts, o.GetObject().GetVerdict())
		severities = append(severities, o.GetSeverity())
	}
	return cmp.Or(byVerdict(verdicts...), bySeverity(strict, severities...))
}
