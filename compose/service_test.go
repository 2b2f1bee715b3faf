package compose

import (
	"testing"

	"starling.dev/starling/api"
)

func TestReservationsBelowTheLimit(t *testing.T) {
	const at = " " + app + "resources."
	converts(t, `a: {image: a, mem_limit: 4G, mem_reservation: 64M}, b: {image: a, mem_limit: 1G, mem_reservation: 2G},
  c: {image: a, deploy: {resources: {limits: {cpus: 2}, reservations: {cpus: 0.001, memory: 1G}}}}`, map[string]string{
		"Deployment/a" + at + "memory": `"4Gi"`, "Deployment/a" + at + "reserve.memory": `"64Mi"`, "Deployment/b" + at + "reserve.memory": "",
		"Deployment/c" + at + "reserve.cpu": `"10m"`, "Deployment/c" + at + "reserve.memory": "",
	})
}

func TestRestartsKeepTheirLimit(t *testing.T) {
	converts(t, `a: {image: a, restart: "on-failure:5"}, b: {image: a, deploy: {restart_policy: {condition: on-failure, max_attempts: 3}}},
  c: {image: a, restart: always}, d: {image: a, restart: "on-failure:2", network_mode: "service:c"}`,
		map[string]string{"Deployment/a spec.maxRestarts": "5", "Deployment/b spec.maxRestarts": "3", "Deployment/c spec.maxRestarts": ""})
}

// The peer then refuses the project, instead of mounting the whole volume.
func TestAnOlderPeerLosesNoSubpath(t *testing.T) {
	p := converts(t, "a: {image: a, volumes: [{type: volume, source: v, target: /d, volume: {subpath: ./x/y/}}]}}\nvolumes: {v: {}", nil)
	_, err := p.Track(t.Context(), oneMachine{"status.version": `"1"`}, false)
	if f := p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}]; err != nil || f.String(app+"mounts.d.subpath") != "x/y" {
		t.Errorf("got %v, %v", f, err)
	}
}
