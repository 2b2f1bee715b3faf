package upgrade

import (
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestAReleaseThatIgnoresUsersFailsItsProbation(t *testing.T) {
	with := &apiv1.HealthResponse{Checks: map[string]*apiv1.Check{apiv1.UsersCheck: {}}}
	if _, err := worse(baseline(with, with), with); err != nil {
		t.Errorf("a release with users: %v", err)
	}
	if final, err := worse(baseline(with, with), &apiv1.HealthResponse{}); !final || err == nil {
		t.Errorf("a release without users: %v, %v", final, err)
	}
}

func TestAReleaseThatIgnoresRanksFailsItsProbation(t *testing.T) {
	with := &apiv1.HealthResponse{Checks: map[string]*apiv1.Check{apiv1.RanksCheck: {}}}
	if _, err := worse(baseline(with, with), with); err != nil {
		t.Errorf("a release with ranks: %v", err)
	}
	if final, err := worse(baseline(with, with), &apiv1.HealthResponse{}); !final || err == nil {
		t.Errorf("a release without ranks: %v, %v", final, err)
	}
}
