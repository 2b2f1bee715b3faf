package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
)

// growth holds how much of each resource a peer has used before the first round.
type growth map[string]int

// resources prints what each peer uses, and reports a use that has grown far beyond the first.
func (j *judge) resources(context.Context) error {
	for _, m := range allMachines() {
		metrics, err := j.metrics(m)
		if err != nil {
			return err
		}

		pid := j.PID(m)
		files, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
		used := map[string]int{"goroutines": int(figure(metrics, "go_goroutines")), "files": len(files), "MiB": procFigure(pid, "RssAnon") >> 10}
		j.report.say("the peer of m%d (process %d) uses %v", m, pid, used)

		for _, what := range slices.Sorted(maps.Keys(used)) {
			if _, isKnown := j.growth[what]; !isKnown {
				j.growth[what] = used[what]
			}
			if used[what] > 2*j.growth[what]+50 {
				j.report.breach("the peer of m%d uses %d %s, and began with %d", m, used[what], what, j.growth[what])
			}
		}
	}
	return nil
}
