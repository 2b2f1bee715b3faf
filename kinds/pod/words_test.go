package pod

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// The steps read none of the fields of such a container.
func TestContainerWithOnlyWordsWaitsForItsValuesAndGetsThem(t *testing.T) {
	for _, field := range []string{"command", "args", "probes.ready.exec", "postStart.first.command"} {
		r := dataReads{referringWords: deriveWords(api.Fields{"spec.containers.app." + field: api.List("x", "${secret/db:password}")})}
		if _, err := checkValues(nil, lifecycle.Inputs{Fields: codec.Encode(r.referringWords)}); err == nil {
			t.Errorf("%s: the pod doesn't wait for its secret", field)
		}
		if provided(r).Versions["app"].Fixed == "" {
			t.Errorf("%s: the container gets no values", field)
		}
	}
}
