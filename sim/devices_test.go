package sim

import (
	"testing"
	"time"
)

func TestAVolumeGetsACopyWhereItsPodLacksADevice(t *testing.T) {
	devices := map[string][]string{"m1": {"/dev/ttyUSB0"}, "m2": {"/dev/kvm"}}
	s := scenarioWith(t, Config{Seed: 7, Peers: 2, Duration: time.Minute, Calm: true}, hooks{devices: devices})
	at := s.machines[0]
	s.apply(at, `{kind: Pod, name: home, spec: {volumes: {data: {copies: 1, every: 10s}},
  containers: {app: {image: "localhost/hello:1", devices: [/dev/ttyUSB0], mounts: {data: {path: /data}}}}}}`)
	s.runFor(time.Minute)

	if status := at.core.Objects("Volume")[0].Status(); len(status.Strings("status.copies")) != 1 {
		t.Errorf("the volume has %v", status)
	}
}
