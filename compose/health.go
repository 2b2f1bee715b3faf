package compose

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
)

func (s *service) health() {
	const at = app + "probes.readiness."
	h := s.in.HealthCheck
	if h == nil && !s.job {
		s.set(at+"fromImage", api.Str(pod.ImageCheck))
	}
	if h == nil || h.Disable || (len(h.Test) > 0 && h.Test[0] == "NONE") {
		s.in.HealthCheck = nil // Docker ignores its other keys, too
		return
	}

	check := host.Healthcheck{
		Test:        s.sealWords("healthcheck", take(&h.Test)),
		Retries:     int64(value(take(&h.Retries))),
		Interval:    time.Duration(value(take(&h.Interval))),
		Timeout:     time.Duration(value(take(&h.Timeout))),
		StartPeriod: time.Duration(value(take(&h.StartPeriod))),
	}
	p := pod.Probe{Image: pod.ImageCheck}.With(check)
	s.set(at+"exec", api.List(p.Exec...))
	if len(p.Exec) == 0 {
		s.set(at+"fromImage", api.Str(pod.ImageCommand))
	}
	s.set(at+"period", api.Duration(p.Period))
	s.set(at+"timeout", api.Duration(p.Timeout))
	s.set(at+"failures", api.Int(p.Failures))
	if p.StartPeriod > 0 {
		s.set(at+"startPeriod", api.Duration(p.StartPeriod))
	}

	var inherited []string
	for name, unset := range map[string]bool{
		"period": check.Interval == 0, "timeout": check.Timeout == 0, "failures": check.Retries == 0, "startPeriod": p.StartPeriod == 0,
	} {
		if unset {
			inherited = append(inherited, name)
		}
	}
	s.set(at+"inherit", api.List(unique(inherited)...))
}
