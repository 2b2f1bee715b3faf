package pod

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
)

func TestAPodNeedsRoomOnlyForItsReservation(t *testing.T) {
	const at = "spec.containers.app.resources."
	in := kindtest.Inputs(api.Fields{at + "cpu": `"16"`, at + "memory": `"16Gi"`})
	in.Fields["machine.capacity.cpu"], in.Fields["machine.capacity.memory"] = `"4"`, `"8Gi"`
	if _, err := schedule(kindtest.NewCluster(), in); err == nil {
		t.Error("the limits are not reserved by default")
	}

	in.Fields[at+"reserve.cpu"], in.Fields[at+"reserve.memory"] = `"1"`, `"64Mi"`
	if _, err := schedule(kindtest.NewCluster(), in); err != nil {
		t.Error(err)
	}
	if out, err := admit(kindtest.NewCluster(), in); err != nil || out.Bytes("status.admission.memory") != 64<<20 {
		t.Errorf("the machine answers %v, %v", out, err)
	}
}
