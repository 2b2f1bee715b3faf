package upgrade

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	apiv1 "starling.dev/starling/api/v1"
)

// baseline returns the checks that passed alike at two times, and the requests in between. A pod that keeps crashing
// says nothing about the new program.
func baseline(first, second *apiv1.HealthResponse) *apiv1.HealthResponse {
	checks := maps.Clone(second.GetChecks())
	maps.DeleteFunc(checks, func(name string, c *apiv1.Check) bool {
		return c.GetFault() != "" || !proto.Equal(c, first.GetChecks()[name])
	})
	return &apiv1.HealthResponse{Checks: checks, Requests: second.GetRequests() - first.GetRequests(), Errors: second.GetErrors() - first.GetErrors()}
}

// Sites have become worse if at least fewErrors requests failed, and the percentage of errors is more than twice
// that from before, plus one.
const fewErrors = 5

// worse returns an error if the machine has become worse. final means that waiting can't change that.
func worse(before, now *apiv1.HealthResponse) (final bool, err error) {
	percent := func(h *apiv1.HealthResponse) float64 {
		return 100 * float64(max(h.GetErrors(), 0)) / float64(max(h.GetRequests(), 1))
	}
	if now.GetErrors() >= fewErrors && percent(now) > 2*percent(before)+1 {
		return true, fmt.Errorf("%.0f%% of the requests to sites failed, against %.0f%% before", percent(now), percent(before))
	}
	for _, name := range slices.Sorted(maps.Keys(before.GetChecks())) {
		switch was, is := before.GetChecks()[name], now.GetChecks()[name]; {
		case is == nil && name == apiv1.UsersCheck:
			return true, errors.New("the cluster has users, and that release would ignore them")
		case is == nil && name == apiv1.RanksCheck:
			return true, errors.New("the cluster has managers and members, and that release can't tell them apart")
		case is == nil || is.GetSpec() != was.GetSpec(): // it was deleted, moved or edited
		case is.GetFault() != "":
			err = fmt.Errorf("%s: %s", name, is.GetFault())
		case !slices.Equal(is.GetProcesses(), was.GetProcesses()):
			return true, fmt.Errorf("%s was restarted", name)
		}
	}
	return false, err
}
