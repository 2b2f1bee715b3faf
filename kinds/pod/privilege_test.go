package pod

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
)

func TestPortsOfAnInvalidSpecStayBounded(t *testing.T) {
	spec := api.Fields{FieldPortRanges: api.List(slices.Repeat([]string{"1-65535"}, 100)...)}
	if n := len(HostPorts(spec)); n > 2*allPorts {
		t.Errorf("the spec has %d host ports", n)
	}
}
