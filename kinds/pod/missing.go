package pod

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file explains values and volumes that a pod needs, and that are not there.

// withPresentValues completes the finding of a pod that uses a value which its config or secret lacks.
func withPresentValues(s *lifecycle.Scene, o *lifecycle.Object, f finding.Finding) finding.Finding {
	for _, container := range containersOf(o.Fields).Keys() {
		for _, u := range usesOf(o.Fields, container) {
			source, exists := s.Cluster.Object(u.key(o.Key.Namespace))
			if !exists || source.Deleted {
				return f // the step's message is about this one
			}
			if names := slices.Sorted(maps.Keys(config.Entries(source.Fields))); u.name != "" && len(names) > 0 && !slices.Contains(names, u.name) {
				f.Sentence += "; it has " + finding.List(names)
				return f
			}
		}
	}
	return f
}

// withSimilarVolumes completes the finding of a pod whose volume f.Because is missing. A new one would be empty, and the data may be in
// a volume with a similar name, such as shop-uploads for uploads.
func withSimilarVolumes(s *lifecycle.Scene, f finding.Finding) finding.Finding {
	var similar []string
	for _, v := range s.In(f.Because.Kind, f.Because.Namespace) {
		if has, wanted := "-"+v.Key.Name+"-", "-"+f.Because.Name+"-"; strings.Contains(has, wanted) || strings.Contains(wanted, has) {
			similar = append(similar, v.Key.String())
		}
	}
	if len(similar) > 0 {
		f.Remedy.Text = fmt.Sprintf("If the data is in %s, correct the name in the mount. %s", finding.List(similar), f.Remedy.Text)
	}
	return f
}

// firstHeldUp returns the first of some volumes that pods can't use because of a failure, or zero.
func firstHeldUp(s *lifecycle.Scene, volumes []api.Key) api.Key {
	for _, key := range volumes {
		v, ok := s.See(key)
		if ok && (v.Eval.Verdict == lifecycle.Blocked || v.Eval.Verdict == lifecycle.Failed) && !v.Kind.Explainer.Serves(v) {
			return key
		}
	}
	return api.Key{}
}
