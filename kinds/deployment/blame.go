package deployment

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// Blame is the part that a pod's revision may have in its trouble.
type Blame uint8

// The degrees of blame.
const (
	Blameless Blame = iota // the pod has no trouble, or would have it with any revision
	Failing
	CrashLoop
)

// crashes is the number of consecutive exits that make a crash loop.
const crashes = 3

// BlameFor judges the failed step of a pod. It is the only such rule, also for single pods and those of jobs.
func BlameFor(trouble lifecycle.StepState) Blame {
	blameless := []string{
		"", api.ObjectNotUp, api.NoMajority, api.EntriesSpent, api.RuntimeUnavailable, api.VolumeConverting, api.VolumeRestoring,
	}

	switch {
	case slices.Contains(blameless, trouble.Code):
		return Blameless
	case trouble.Step == "container" && trouble.Result.Failures >= crashes:
		return CrashLoop
	}
	return Failing
}
