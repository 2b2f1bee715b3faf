package job

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// This file keeps the reason for which a run has not started before its deadline.

// neverStarted introduces, in the message of a run, the reason for which a pod has not started.
const neverStarted = " never started: "

// describeHoldUp returns a clause about a pod of a run that can't start, or "". The deadline deletes that pod.
func (d *decision) describeHoldUp(r *run) string {
	c := d.view.Cluster()
	o, known := c.Object(d.in.Key)
	if !known {
		return ""
	}

	for _, child := range c.Children(o, loop) {
		if r.owns(child.Object) && isStuck(child) {
			return fmt.Sprintf("; %s%s%.300s", child.Object.Key, neverStarted, child.Trouble.Message)
		}
	}
	return ""
}

// isStuck reports whether a pod fails before its containers have started.
func isStuck(child lifecycle.ChildState) bool {
	return child.Trouble.Code != "" && len(child.Object.Results["container"].Outputs) == 0
}

// awaitsRecord reports whether the message of a run has a cause that would vanish with its pod. The engine discards the outputs of a
// decision that deletes pods, so that waits for the next one.
func (d *decision) awaitsRecord(r *run) bool {
	return strings.Contains(r.message, neverStarted) && d.in.Previous.String(api.Child("status.runs", r.name)+".message") != r.message
}
