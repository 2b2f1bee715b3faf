package finding

import (
	"strings"

	"starling.dev/starling/api"
)

// Layer says how much a finding proves, and so where it is shown.
type Layer uint8

const (
	// Harm is a measured state of the object, such as a promise of its spec that is not kept. Only a harm can be more than a notice.
	Harm Layer = iota
	// Cause is known to the kernel or to Starling, and need not hurt. It leads the answer about a harm that it explains. Otherwise it
	// counts as evidence.
	Cause
	// Evidence is any other remark, such as a line of output or an odd setting. Only `why` shows it.
	Evidence
	// Fact is an input for other findings. No answer shows it.
	Fact
)

var layerNames = [...]string{"harm", "cause", "evidence", "fact"}

// String returns the name that the API uses.
func (l Layer) String() string { return layerNames[l] }

// Symptoms is a set of ways in which a harm shows.
type Symptoms uint8

const (
	// Refused means that a pod refuses connections.
	Refused Symptoms = 1 << iota
	// Unreachable means that packets get no answer.
	Unreachable
	// Slow means that a program answers late, or never.
	Slow
	// Failing means that a program exits, answers with errors, or breaks off.
	Failing
)

var symptomNames = [...]string{"refused", "unreachable", "timeout", "failure"}

// String returns the names of the symptoms, separated by commas.
func (s Symptoms) String() string {
	var names []string
	for i, name := range symptomNames {
		if s&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// SymptomOf returns the symptom of a step's error code, if the fault lies in or behind a program.
func SymptomOf(code string) Symptoms {
	switch code {
	case api.ContainerExited, api.JobFailed:
		return Failing
	case api.ReadinessFailed, api.LivenessFailed:
		return Refused | Slow | Failing
	}
	return 0
}
