package portrelay

import (
	"context"
	"fmt"

	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// Check returns the check that tells which pods lack a port at 127.0.0.1.
func (r *Relays) Check() observe.Check {
	check := observe.NewCheck("the ports at 127.0.0.1", 0, r.findings)
	check.Changed = r.changed
	return check
}

func (r *Relays) findings(context.Context) ([]finding.Finding, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	var list []finding.Finding
	for _, c := range r.refused {
		list = append(list, finding.Finding{
			Object: c.pod, Code: pod.LoopbackPortTaken, Severity: finding.Notice,
			Sentence: fmt.Sprintf("127.0.0.1:%d of its machine does not lead to it, because that port is taken by %s", c.port, c.takenBy),
			Remedy:   finding.Advise("Choose another port, or free this one; it then opens within about a minute."),
		})
	}
	return list, nil
}

// Warn returns a warning for each port at 127.0.0.1 that an edit asks for, and that is in use on this machine, whose name is given.
func (r *Relays) Warn(machine string, e lifecycle.Edited) (list []string) {
	ports := pod.LoopbackPorts(e.After)
	if len(ports) == 0 {
		return nil
	}
	listeners, _ := machineListeners() // Run reports the error

	r.mu.Lock()
	defer r.mu.Unlock()

	for _, p := range ports {
		if r.loopback.isForeign(p.Host, listeners) {
			list = append(list, fmt.Sprintf("%s: 127.0.0.1:%d is in use on %s, so it is not published there until it is free",
				e.Key, p.Host, machine))
		}
	}
	return list
}
