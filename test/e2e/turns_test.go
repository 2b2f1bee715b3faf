//go:build system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// filesOfTurns writes a Compose file whose services have no pods, and one variable.
func filesOfTurns(t *testing.T, variable string, services ...string) string {
	text := "name: turns\nservices:\n"
	for _, name := range services {
		text += fmt.Sprintf("  %s: {image: localhost/hello:1, restart: always, deploy: {replicas: 0}, environment: [%s]}\n", name, variable)
	}

	file := filepath.Join(t.TempDir(), "compose.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestChangesOfAProjectAreWrittenInTurnOrOneWins(t *testing.T) {
	c := need(t)
	t.Cleanup(func() { c.must(t, 1, "delete", "project/turns", "--yes") })
	c.must(t, 1, "apply", "-f", filesOfTurns(t, "FIRST=1", "a", "b"))
	specs := func(n int) string { return c.must(t, n, "get", "deployments", "-n", "turns", "-o", "yaml") }

	for round := range 10 {
		var writers sync.WaitGroup
		for n := 1; n <= 2; n++ {
			file := filesOfTurns(t, fmt.Sprintf("BY_%d=round-%d", n, round), "a", "b", fmt.Sprintf("only-%d", n))
			writers.Go(func() { says(t, c.ask(t, n, "", "apply", "-f", file, "--prune").String(), "exit code 0") })
		}
		writers.Wait()

		until(t, "one version", func() bool {
			got := specs(3)
			return strings.Contains(got, "BY_1") != strings.Contains(got, "BY_2") && strings.Count(got, fmt.Sprint("round-", round)) == 3
		})
	}
	if history := c.must(t, 3, "history", "project/turns"); strings.Contains(history, "superseded") {
		t.Errorf("applies with a majority were concurrent:\n%s", history)
	}

	c.whole(t)
	c.laboratory(t, "partition", "1,3/2")
	c.must(t, 2, "apply", "-f", filesOfTurns(t, "LOSER=1", "a", "b", "extra"), "--prune")
	c.must(t, 1, "apply", "-f", filesOfTurns(t, "WINNER=1", "a", "b"), "--prune")
	c.laboratory(t, "heal")

	until(t, "the winner's files", func() bool {
		got := specs(2)
		return strings.Count(got, "WINNER") == 2 && !strings.Contains(got, "LOSER")
	})
	says(t, c.must(t, 2, "history", "project/turns"), "superseded")
}
