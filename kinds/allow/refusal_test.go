package allow_test

import (
	"strings"
	"testing"

	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/netstack/service"
)

func TestAdviceSaysWhenItOpensANamespace(t *testing.T) {
	labelled := service.Pod{Labels: map[string]string{"app": "web"}}
	for _, c := range []struct {
		refusal allow.Refusal
		warns   bool
	}{
		{allow.Refusal{Namespaces: []string{"shop"}, From: labelled, To: labelled}, false},
		{allow.Refusal{Namespaces: []string{"shop"}, From: labelled}, true},
		{allow.Refusal{Namespaces: []string{"shop"}, To: labelled}, true},
	} {
		if got := c.refusal.Finding("m1").Remedy.Text; strings.Contains(got, "whole namespace") != c.warns {
			t.Errorf("want a warning: %t; got %q", c.warns, got)
		}
	}
}
