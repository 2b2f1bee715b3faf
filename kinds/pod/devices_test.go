package pod

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched/device"
)

// clusterWithDevices returns a cluster in which only b has a GPU.
func clusterWithDevices() *kindtest.Cluster {
	c := kindtest.NewCluster()
	c.All[0].Results["inventory"].Outputs[device.FieldNodes] = api.List("/dev/kvm")
	c.All[1].Results["inventory"].Outputs[device.FieldNodes] = api.List("/dev/dri", "/dev/kvm")
	c.All[1].Results["inventory"].Outputs[device.FieldCDI] = api.List("a.org/gpu=0")
	return c
}

func TestPodsAndTheirVolumesGoToTheirDevices(t *testing.T) {
	for _, tt := range []struct{ field, value, machine, message string }{
		{"cdi", "gpu:1", "b", ""},
		{"devices", "/dev/dri/:/dev/dri:rw", "b", ""},
		{"devices", "/dev/kvm", "a", ""},
		{"cdi", "gpu:2", "", "a has no CDI device of the kind gpu; b has only 1 of 2"},
		{"devices", "/dev/ttyUSB0", "", "b has no device /dev/ttyUSB0"},
	} {
		c, in := clusterWithDevices(), kindtest.Inputs(api.Fields{"spec.containers.app." + tt.field: api.List(tt.value)})
		in.Previous = api.Fields{"status.machine": `"a"`}
		o := &lifecycle.Object{Key: in.Key, Fields: in.Fields}
		c.All = append(c.All, o)

		out, err := schedule(c, in)
		if out.String("status.machine") != tt.machine || (err != nil && !strings.Contains(err.Error(), tt.message)) {
			t.Errorf("%s: %v, %v", tt.value, out, err)
		}
		warnings := unavailableDevices(&lifecycle.Draft{Cluster: c}, lifecycle.Edited{Given: in.Fields})
		if (len(warnings) > 0) != (tt.machine == "") {
			t.Errorf("%s: the plan warns %q", tt.value, warnings)
		}
		if home, _ := (Pods{}).Fit(c, []*lifecycle.Object{o}, volume.Wish{Home: "a"}); home != tt.machine {
			t.Errorf("%s: its volume goes to %q", tt.value, home)
		}
	}
}

func TestOnlyAMissingPathPlacesAPodAgain(t *testing.T) {
	o := &lifecycle.Object{Fields: api.Fields{"spec.containers.app.devices": api.List("/dev/dri")}}
	for _, m := range append(clusterWithDevices().All, kindtest.Machine("older", nil)) {
		if unmet := unmetDevices(devicePaths(o.Fields), m); (len(unmet) > 0) != (m.Key.Name == "a") {
			t.Errorf("on %s: %v", m.Key.Name, unmet)
		}
	}
}
