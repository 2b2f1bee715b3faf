package alerts

import (
	"context"
	"errors"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/turn"
)

func TestOnlyAManagerThatWorksTakesOverAlerts(t *testing.T) {
	observe := func(ctx context.Context, m peer.MemberInfo) (*apiv1.Observations, error) {
		switch m.Name {
		case "dead":
			return nil, errors.New("connection refused")
		case "hanging":
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return &apiv1.Observations{Findings: []*apiv1.Finding{{Code: api.DiskFailed, Object: &apiv1.Key{Kind: "Machine", Name: "full"}}}}, nil
	}

	for names, want := range map[string]bool{"": false, "dead": false, "full": false, "member": false, "dead hanging full well": true} {
		var others []peer.MemberInfo
		for _, name := range strings.Fields(names) {
			others = append(others, peer.MemberInfo{Machine: turn.Machine{Name: name}, Member: name == "member"})
		}
		if got := hasSuccessor(t.Context(), others, observe); got != want {
			t.Errorf("among %q, there is a successor: %v", names, got)
		}
	}
}
