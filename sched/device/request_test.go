package device

import (
	"strings"
	"testing"
)

func TestRequests(t *testing.T) {
	have := strings.Fields(`amd.com/gpu=0 amd.com/gpu=10 amd.com/gpu=2 a.org/tpu=left a.org/tpu=right a.org/npu=all
		nvidia.com/gpu=0 nvidia.com/gpu=0:1 nvidia.com/gpu=GPU-1f nvidia.com/gpu=all`)
	for requests, want := range map[string]string{
		"nvidia.com/gpu=GPU-1f": "nvidia.com/gpu=GPU-1f",
		"nvidia.com/gpu=0:1":    "nvidia.com/gpu=0:1",
		"gpu=all":               "nvidia.com/gpu=all",
		"gpu:1 gpu=0":           "nvidia.com/gpu=0",
		"gpu:2":                 "amd.com/gpu=0 amd.com/gpu=2",
		"tpu=all npu:1":         "a.org/npu=all a.org/tpu=left a.org/tpu=right",
		"nvidia.com/gpu:2":      "has only 1 of 2 devices of the kind nvidia.com/gpu",
		"amd.com/gpu=1":         "has no device amd.com/gpu=1, only others of that kind",
		"gpu:1 pu=all":          "has no CDI device of the kind pu",
	} {
		names, err := Resolve(strings.Fields(requests), have)
		got := strings.Join(names, " ")
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", requests, got, want)
		}
	}

	for _, text := range []string{"", "gpu", "gpu:0", "gpu:-1", "gpu=", "/dev/kvm", "a/b/c=0", "gpu:99999999999999999999"} {
		if Check(text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
