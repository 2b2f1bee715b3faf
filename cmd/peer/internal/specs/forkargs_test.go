package specs

import (
	"testing"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

func TestAForkTakesProjectsWithTheirWord(t *testing.T) {
	req := &apiv1.ForkRequest{}
	err := forkFlags{timeout: time.Minute}.complete(&cobra.Command{}, terminal.Clock{}, []string{"project/shop", "project/copy"}, req)
	if err != nil || req.GetSource() != "shop" || req.GetName() != "copy" {
		t.Errorf("got %v, %v, want a fork of shop named copy", req, err)
	}
}
