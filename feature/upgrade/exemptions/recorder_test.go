package exemptions

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// reporting returns a cluster whose machines a and b have reported some feature levels. 0 stands for no report.
func reporting(a, b int64) *kindtest.Cluster {
	c := kindtest.NewCluster()
	for i, reported := range []int64{a, b} {
		if reported > 0 {
			status := c.All[i].Results["inventory"].Outputs
			status["status.version"] = api.Str("some")
			status[level.Field] = api.Int(reported)
		}
	}
	return c
}

func TestOnlyAnUpgradeOrAnOldBackupCoversEverything(t *testing.T) {
	const earlier, present = level.Floor, level.Privacy
	for _, tt := range []struct {
		name    string
		a, b    int64
		bMember lifecycle.Member
		want    bool
	}{
		{"the first of two", earlier, earlier, lifecycle.Member{}, true},
		{"after a failed probation", earlier, present, lifecycle.Member{}, false},
		{"after a member", earlier, present, lifecycle.Member{Untrusted: true}, true},
		{"a restart", present, earlier, lifecycle.Member{}, false},
		{"a new cluster", 0, 0, lifecycle.Member{Removed: true}, false},
		{"a join", 0, earlier, lifecycle.Member{}, false},
		{"a restore of an earlier release's backup", 0, earlier, lifecycle.Member{Removed: true}, true},
		{"a restore of this release's backup", 0, present, lifecycle.Member{Removed: true}, false},
	} {
		c := reporting(tt.a, tt.b)
		c.Dead["b"] = tt.bMember
		if got := leavesEarlierRelease(c, "a"); got != tt.want {
			t.Errorf("%s: got %t, want %t", tt.name, got, tt.want)
		}
	}
}

func TestTheUpgradeEndsOnlyOnceAllUsesAreListed(t *testing.T) {
	uses := []exemption.Use{{Object: api.Key{Kind: "Namespace", Name: "shop"}}}
	topics := []exemption.Topic{{Name: "open", Uses: func(lifecycle.Cluster) []exemption.Use { return uses }}}
	c := kindtest.NewCluster()
	record := func(want api.Key) {
		t.Helper()
		change, _ := nextStep(c, topics)
		if len(change.Edits) != 1 || change.Edits[0].Key != want || change.Edits[0].Kind != peer.EditApply {
			t.Fatalf("got %v, want an apply of %s", change.Edits, want)
		}
		c.All = append(c.All, &lifecycle.Object{Key: want, Fields: change.Edits[0].Fields})
	}

	record(exemption.Key("shop", "open"))
	uses = append(uses, exemption.Use{Object: api.Key{Kind: "Machine", Name: "a"}})
	record(exemption.Key("default", "open"))

	change, basis := nextStep(c, topics)
	if len(change.Edits) != 1 || change.Edits[0].Key != exemption.Upgrade() || change.Edits[0].Kind != peer.EditDelete {
		t.Errorf("got %v, want the deletion of %s", change.Edits, exemption.Upgrade())
	}
	if !slices.Contains(basis, exemption.Key("shop", "open")) {
		t.Errorf("the voters confirm only %v", basis)
	}
	for _, u := range uses {
		if !exemption.Covers(c, "open", u) {
			t.Errorf("%s is not covered", u)
		}
	}
}
