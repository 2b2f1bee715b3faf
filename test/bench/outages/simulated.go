package outages

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"time"

	"starling.dev/starling/test/bench/report"
)

// syncRow returns the median of some simulated failovers of a synchronous volume, and its prediction. The simulator's scenarios are
// tests, so it reads the output of one. That also has the figures if the test fails on its own limit.
func syncRow(ctx context.Context, rounds int) ([]report.Row, error) {
	cmd := exec.CommandContext(ctx, "go", "test", "./sim", "-count=1", "-v", "-run", "^TestSyncFailsOverWithin")
	cmd.Env = append(os.Environ(), fmt.Sprint("SEEDS=", rounds))
	out, err := cmd.CombinedOutput()

	match := regexp.MustCompile(`median (\S+), predicted (\S+)`).FindSubmatch(out)
	if match == nil {
		return nil, fmt.Errorf("%s printed no time (%v): %s", cmd, err, out)
	}
	median, err := time.ParseDuration(string(match[1]))
	if err != nil {
		return nil, err
	}
	predicted, err := time.ParseDuration(string(match[2]))
	if err != nil {
		return nil, err
	}

	target := limits{must: 12 * time.Second, aim: 9 * time.Second}
	return []report.Row{target.row("a new home for a synchronous volume, simulated", median), predictionRow(predicted, median)}, nil
}
