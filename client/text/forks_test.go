package text

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

func TestNamespacesHaveFurtherColumnsOnlyBesideAFork(t *testing.T) {
	plain := &apiv1.Object{Key: &apiv1.Key{Kind: "Namespace", Name: "shop"}}
	forked := &apiv1.Object{Key: &apiv1.Key{Kind: "Namespace", Name: "pr"}, Fields: api.Fields{"lifecycle.fork.source": `"live"`}}

	if got := (Style{}).Objects([]*apiv1.Object{plain}, false); strings.Contains(got, "FORK-OF") {
		t.Errorf("without a fork, the table is\n%s", got)
	}
	got := (Style{}).Objects([]*apiv1.Object{forked, plain}, false)
	if !strings.Contains(got, "AGE   FORK-OF") || !strings.Contains(got, "live") {
		t.Errorf("got\n%s\nwant the source after the usual columns", got)
	}
}
