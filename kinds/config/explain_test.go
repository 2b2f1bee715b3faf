package config_test

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/lifecycle"
)

// cluster lets a struct embed the interface, which has a method of its own name.
type cluster = lifecycle.Cluster

// oneManager is a cluster of the machine m2, which reports a feature level.
type oneManager struct {
	cluster
	level int64
}

func (oneManager) Belongs(string) bool { return true }

func (oneManager) Member(string) lifecycle.Member { return lifecycle.Member{} }

func (c oneManager) Objects(kind string) []*lifecycle.Object {
	status := api.Fields{"status.version": `"0.1.0"`, features.Field: api.Int(c.level)}
	return []*lifecycle.Object{{Key: api.Key{Kind: kind, Name: "m2"}, Results: map[string]lifecycle.Result{"inventory": {Outputs: status}}}}
}

func TestShippingNamesTheManagerThatHoldsItUp(t *testing.T) {
	for _, c := range []struct {
		namespace string
		level     int64
		want      int
	}{{"default", features.Traffic, 1}, {"default", features.Operations, 0}, {"shop", features.Traffic, 0}} {
		of := lifecycle.Subject{Object: &lifecycle.Object{Key: config.Key(c.namespace, "log-shipping")}}
		found := config.Kind().Explainer.Findings(&lifecycle.Scene{Cluster: oneManager{level: c.level}}, of)
		if len(found) != c.want {
			t.Fatalf("%+v: got %v", c, found)
		}
		if c.want > 0 && (!strings.Contains(found[0].Sentence, "m2") || found[0].Remedy.Command != "peer upgrade") {
			t.Errorf("got %+v", found[0])
		}
	}
}
