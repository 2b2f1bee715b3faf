package downgrade

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
)

func TestAClusterNeedsTheReleaseOfWhatItUses(t *testing.T) {
	web := api.Key{Kind: "Deployment", Namespace: "shop", Name: "web"}
	open := exemption.Topic{Name: "open", Uses: func(lifecycle.Cluster) []exemption.Use { return []exemption.Use{{Object: web}} }}
	listed := &lifecycle.Object{Key: exemption.Key("shop", "open"), Fields: api.Fields{exemption.FieldCovers: api.List(web.String())}}
	replicates := &lifecycle.Object{Key: web, Fields: api.Fields{"spec.replicates": "true"}}
	refers := &lifecycle.Object{Key: web, Fields: api.Fields{"spec.containers.app.args": api.List("${secret/db:password}")}}

	for _, tt := range []struct {
		name    string
		objects []*lifecycle.Object
		level   int
		harm    string
	}{
		{"a safer default in force", nil, level.Privacy, "exemption/shop/open"},
		{"only exempt objects", []*lifecycle.Object{listed}, level.Floor, "one release at a time"},
		{"an unfinished upgrade", []*lifecycle.Object{{Key: exemption.Upgrade()}}, level.Floor, "one release at a time"},
		{"a reference in a command", []*lifecycle.Object{listed, refers}, level.Privacy, "app.args of deployment/shop/web"},
		{"a new field", []*lifecycle.Object{listed, replicates}, level.Retention, "spec.replicates of deployment/shop/web"},
	} {
		c := kindtest.NewCluster()
		c.All = append(c.All, tt.objects...)
		got := needOf(c, []exemption.Topic{open})
		if got.level != tt.level || !strings.Contains(got.harm, tt.harm) {
			t.Errorf("%s: got %+v; want level %d, and %q", tt.name, got, tt.level, tt.harm)
		}
	}
}

func TestEachLevelSinceTheFloorHasAFieldToAskFor(t *testing.T) {
	for reported := level.Floor; reported <= level.Latest(); reported++ {
		if fieldOfLevel(reported) == "" {
			t.Errorf("level %d has added no field, so no program can be asked for it", reported)
		}
	}
}
