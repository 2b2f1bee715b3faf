package kinds

import (
	"slices"
	"testing"
)

// Peers with an older program refuse the results of steps that they don't know. So changes about a
// kind that is newer than the first release have a level for which such peers wait.
func TestNewKindsWithStepsHaveALevel(t *testing.T) {
	first := []string{"Deployment", "Job", "Kind", "Machine", "Pod", "Service", "Site", "Step", "Target", "Volume"}
	for _, k := range All() {
		if len(k.WithSteps().Steps) > 0 && k.Table.Level < 2 && !slices.Contains(first, k.Table.Name) {
			t.Errorf("kind %s is new and has steps: set the Level of its table to one more than the last release had", k.Table.Name)
		}
	}
}
