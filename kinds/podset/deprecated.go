package podset

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/lifecycle"
)

// Alarm adds the field "alarm" once the time in an output of the parent has come. That runs the steps that read it.
//
// Deprecated: no built-in kind uses it. Compare the time with [lifecycle.View.Now], and call [lifecycle.Cluster.WakeAt].
func Alarm(c lifecycle.Cluster, o *lifecycle.Object, output string, derived api.Fields) {
	if at := workload.Alarm(c, o.Select(output).Time(output)); !at.IsZero() {
		derived["alarm"] = api.Time(at)
	}
}
