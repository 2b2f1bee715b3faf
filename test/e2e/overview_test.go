//go:build system

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestOverviewFoldsEqualPods(t *testing.T) {
	c := need(t)
	const containers = `containers: {app: {image: "` + helloImage + `", resources: {memory: 900Gi}}}`
	specs := "{kind: Deployment, namespace: crowd, name: web, spec: {replicas: 30, " + containers + "}}\n"
	keys := []string{"deployment/crowd/web"}
	for i := range 60 {
		specs += fmt.Sprintf("---\n{kind: Pod, namespace: crowd, name: p%d, spec: {%s}}\n", i, containers)
		keys = append(keys, fmt.Sprint("pod/crowd/p", i))
	}
	c.apply(t, 1, "alice", specs)
	defer c.remove(t, keys...)

	stream, err := c.lab.Client(2).Overview(t.Context(), &apiv1.OverviewRequest{})
	check(t, err)
	defer stream.Close()

	want := []string{"Deployment/web: 30 blocked, 24 named", "Pod/: 60 blocked, 24 named"}
	until(t, "the overview has "+strings.Join(want, " and "), func() bool {
		if !stream.Receive() {
			t.Fatal(stream.Err())
		}

		var got []string
		for _, s := range stream.Msg().GetObjects() {
			for _, g := range s.GetPods() {
				if key := s.GetObject().GetKey(); key.GetNamespace() == "crowd" {
					name := key.GetKind() + "/" + key.GetName()
					got = append(got, fmt.Sprintf("%s: %d %s, %d named", name, g.GetCount(), g.GetVerdict(), len(g.GetFirst())))
				}
			}
		}
		return slices.Equal(got, want)
	})
}
