package pod

import (
	"cmp"
	"path"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// Values of spec.containers.*.probes.*.fromImage.
const (
	ImageCheck   = "check"
	ImageCommand = "command"
)

// inheritable lists the values of spec.containers.*.probes.*.inherit.
var inheritable = []string{"period", "timeout", "failures", "startPeriod"}

var declaredFields = []api.Field{
	{Path: "spec.containers.*.probes.*.startPeriod", Type: api.TypeDuration, Computed: "0s, or with fromImage the image's",
		Doc: "How long failures don't count after the container's start. It ends with the first success."},
	{Path: "spec.containers.*.probes.*.inherit", Type: api.TypeStrings,
		Doc: "Which of period, timeout, failures and startPeriod come from the image's HEALTHCHECK, if that sets them."},
}

// With returns the probe, completed by a health check if it asks for one. Exec stays empty if the check has no command.
func (p Probe) With(h host.Healthcheck) Probe {
	if p.Image != "" && len(h.Test) > 1 {
		p.Exec = h.Test[1:]
		if h.Test[0] == "CMD-SHELL" {
			p.Exec = append([]string{"/bin/sh", "-c"}, p.Exec...)
		}
	}
	if p.Image == ImageCheck {
		p.Period, p.Timeout = max(cmp.Or(h.Interval, 30*time.Second), minPeriod), max(cmp.Or(h.Timeout, 30*time.Second), minPeriod)
		p.Failures = cmp.Or(h.Retries, 3)
	}
	if p.Image != "" { // the command is the image's, and so is the time that it needs
		p.StartPeriod = cmp.Or(p.StartPeriod, h.StartPeriod)
	}

	for _, name := range p.Inherit {
		switch name {
		case "period":
			p.Period = max(cmp.Or(h.Interval, p.Period), minPeriod)
		case "timeout":
			p.Timeout = max(cmp.Or(h.Timeout, p.Timeout), minPeriod)
		case "failures":
			p.Failures = cmp.Or(h.Retries, p.Failures)
		case "startPeriod":
			p.StartPeriod = cmp.Or(h.StartPeriod, p.StartPeriod)
		}
	}
	return p
}

// StartFailures returns how many bad answers make the probe fail before its first success.
func (p Probe) StartFailures() int64 {
	if p.Period <= 0 {
		return p.Failures
	}
	return p.Failures + int64((p.StartPeriod+p.Period-1)/p.Period)
}

// unmounted returns some of the volumes of a container's image that have no mount at, above or below them.
func unmounted(c containerView, volumes []string) (list []string) {
	for _, volume := range volumes {
		if len(volume) <= 256 && !hasMountFor(c, volume) {
			list = append(list, volume)
		}
	}
	return list[:min(len(list), 16)]
}

// CoveredImageVolumes returns the VOLUMEs that a pod's containers use without a mount, and at which a spec mounts something.
func CoveredImageVolumes(o *lifecycle.Object, spec api.Fields) (paths []string) {
	for name, status := range containerStatuses(o.Results["container"].Outputs).All() {
		for _, dir := range status.Unmounted() {
			if hasMountFor(containersOf(spec).Get(name), dir) {
				paths = append(paths, dir)
			}
		}
	}
	return paths
}

// hasMountFor reports whether a container has a mount at or above a directory, or one without a config or secret below it.
func hasMountFor(c containerView, dir string) bool {
	dir = path.Join("/", dir) + "/"
	for _, m := range c.Mounts().All() {
		target := path.Clean(m.Path()) + "/"
		if strings.HasPrefix(dir, target) || (strings.HasPrefix(target, dir) && mountSource(m) == "") {
			return true
		}
	}
	return false
}
