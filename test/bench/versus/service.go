package versus

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// appImage holds the program of the directory app, at the path application.
	appImage    = "localhost/app:1"
	application = "/bin/app"
)

// service describes replicas of the application. All other settings are each system's defaults.
type service struct {
	name     string
	replicas int
	version  int
	// start is how long a replica takes to open its port.
	start time.Duration
	// probed gives it a readiness probe, and limits a rollout to one additional replica and none unavailable.
	probed bool
}

func (s service) next() service {
	s.version++
	return s
}

// revision is the argument by which this version's processes and answers are recognised.
func (s service) revision() string { return fmt.Sprint(s.name, ".", s.version) }

func (s service) arguments() []string { return []string{"-start=" + s.start.String(), s.revision()} }

// argumentList returns the arguments in a form that JSON, YAML and HCL share.
func (s service) argumentList() string { return `["` + strings.Join(s.arguments(), `", "`) + `"]` }

// running counts the processes of this version, and of the service's other versions.
func (s service) running() (current, others int) {
	isVersion := func(argument string) bool { return strings.HasPrefix(argument, s.name+".") }
	for _, args := range processes() {
		switch {
		case args[0] != application:
		case slices.Contains(args, s.revision()):
			current++
		case slices.ContainsFunc(args, isVersion):
			others++
		}
	}
	return current, others
}

// runsAlone reports whether all replicas run, without an additional or an old one.
func (s service) runsAlone() bool {
	current, others := s.running()
	return current == s.replicas && others == 0
}
