package pod

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/sched"
)

func TestPodsChooseMachinesByTheirProcessor(t *testing.T) {
	c := kindtest.NewCluster()
	c.All[0].Results["inventory"].Outputs["status.architecture"] = `"amd64"`
	c.All[1].Results["inventory"].Outputs["status.architecture"] = `"arm64"`
	require, exclude := api.Child("spec.require", sched.LabelArch), api.Child(fieldExclude, sched.LabelArch)

	for _, tt := range []struct{ field, value, want string }{
		{require, `"amd64"`, "a"}, {require, `"arm64"`, "b"}, {exclude, `["amd64"]`, "b"}, {exclude, `["arm64"]`, "a"},
	} {
		spec := api.Fields{tt.field: tt.value}
		out, err := schedule(c, kindtest.Inputs(spec))
		if got := out.String("status.machine"); got != tt.want || Suits(c.All[0], spec) != (tt.want == "a") {
			t.Errorf("%v: got %q (%v), want only %s", spec, got, err, tt.want)
		}
	}

	other := api.Fields{require: `"riscv64"`}
	_, err := schedule(c, kindtest.Inputs(other))
	if e := kindtest.Failure(t, err); e.Code != api.LabelMissing {
		t.Errorf("without such a machine: %s: %s", e.Code, e.Message)
	}
	c.All[0].Fields[api.Child("spec.labels", sched.LabelArch)] = `"riscv64"`
	if !Suits(c.All[0], other) {
		t.Error("a machine's own value of the label does not count")
	}
}
