package compose

import (
	"strings"

	"starling.dev/starling/compose/internal/proxy"
)

// noteUpdaters names the counterpart of the labels of Watchtower and Diun, which see only Docker's containers.
func noteUpdaters(s *service) {
	const watchtower, diun = "com.centurylinklabs.watchtower", "diun"
	if s.job || s.in.Extensions[updateExtension] != nil {
		return
	}

	labels := proxy.Fold(labelsOf(s.in))
	asksFor := func(program string) bool {
		own := labels.Below(program)
		return len(own) > 0 && !strings.EqualFold(own["enable"], "false")
	}
	note := func(program, task, mode string) {
		s.note(`%s: the labels of %s have no effect; to %s new images, add %s: {schedule: "0 4 * * *"%s}`,
			s.in.Name, program, task, updateExtension, mode)
	}

	switch {
	case asksFor(watchtower) && proxy.IsTrue(labels[watchtower+".monitor-only"]):
		note("Watchtower", "hear of", ", mode: report")
	case asksFor(watchtower):
		note("Watchtower", "roll out", "")
	case asksFor(diun):
		note("Diun", "hear of", ", mode: report")
	}
}
