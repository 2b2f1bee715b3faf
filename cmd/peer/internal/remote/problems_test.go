package remote

import (
	"testing"
	"testing/synctest"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/lifecycle/finding"
)

func TestTunnelsAfterAJoinAreReportedOnlyIfTheyKeepFailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for failures, want := range map[int]int{0: 1, 5: 1, 1000: 2} {
			left := failures
			problems, err := lastingProblems(t.Context(), func() (*apiv1.WhyResponse, error) {
				answer := &apiv1.WhyResponse{Beside: []*apiv1.Fault{{Code: finding.MachineCheck}}}
				if left > 0 {
					left--
					answer.Beside = append(answer.Beside, &apiv1.Fault{Code: finding.TunnelFailed})
				}
				return answer, nil
			})
			if err != nil || len(problems) != want {
				t.Errorf("with %d failures: got %v, %v", failures, problems, err)
			}
		}
	})
}
