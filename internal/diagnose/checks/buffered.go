package checks

import (
	"fmt"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// timeToSpeak is the age from which a container without any output is worth a hint.
const timeToSpeak = time.Minute

// unbuffering says how to turn off the buffers of interpreters that hold back their output unless it goes to a terminal.
var unbuffering = map[string]string{
	"python": "set the variable PYTHONUNBUFFERED to 1",
	"ruby":   "set `$stdout.sync = true` in the program",
	"perl":   "set `$| = 1` in the program",
}

// Buffered reports the containers in which such an interpreter runs, if the latest [Output.Check] has found no line of theirs yet.
func (o *Output) Buffered(containers []Container) (found []*apiv1.Finding) {
	for _, c := range containers {
		l := o.logs[c.ID]
		if l == nil || l.mark != (LogMark{}) || !l.written.IsZero() || c.Inside == nil || o.Now().Sub(c.Started) < timeToSpeak {
			continue
		}

		for _, program := range c.Inside.Programs() {
			language := strings.TrimRight(program, "0123456789.")
			if advice, buffers := unbuffering[language]; buffers && (language != "python" || !unbuffersPython(c.Setup)) {
				f := finding.Hint(pod.OutputBuffered, fmt.Sprintf("has written no output, and %s buffers that by default", program),
					finding.Advise("If the program prints lines, %s.", advice))
				f.Figures[finding.FigureAdvice] = "true"
				found = append(found, c.report(f))
				break
			}
		}
	}
	return found
}

// unbuffersPython knows only the spec, and not the variables of the image.
func unbuffersPython(s pod.Setup) bool {
	_, set := s.Env["PYTHONUNBUFFERED"]
	return set || strings.Contains(s.CommandLine, " -u ")
}
