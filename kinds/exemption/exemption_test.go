package exemption

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
)

func port(namespace, number string) Use {
	return Use{Object: api.Key{Kind: "Service", Namespace: namespace, Name: "db"}, Detail: number}
}

func covering(key api.Key, entries ...string) *lifecycle.Object {
	return &lifecycle.Object{Key: key, Fields: api.Fields{FieldCovers: api.List(entries...)}}
}

func TestOnlyListedUsesAreCovered(t *testing.T) {
	c := kindtest.NewCluster()
	ended := covering(Key("blog", "ports"), "service/blog/db 80")
	ended.Deleted = true
	c.All = append(c.All, covering(Key("shop", "ports"), "service/shop/db 5432", "service/wiki/db 80"), ended)

	for _, tt := range []struct {
		name, topic string
		use         Use
		want        bool
	}{
		{"a listed port", "ports", port("shop", "5432"), true},
		{"a later port", "ports", port("shop", "543"), false},
		{"another topic", "other", port("shop", "5432"), false},
		{"an ended exemption", "ports", port("blog", "80"), false},
		{"an entry in another namespace", "ports", port("wiki", "80"), false},
	} {
		if got := Covers(c, tt.topic, tt.use); got != tt.want {
			t.Errorf("%s: covered is %t, want %t", tt.name, got, tt.want)
		}
	}
}

func TestEverythingIsCoveredDuringAnUpgrade(t *testing.T) {
	c := kindtest.NewCluster()
	status := c.All[0].Results["inventory"].Outputs
	status["status.version"] = api.Str("0.4.0")
	status[level.Field] = api.Int(level.Floor)
	if !Covers(c, "ports", port("shop", "80")) {
		t.Error("a manager is behind, and the port is not covered")
	}

	other := c.All[1].Results["inventory"].Outputs
	other[level.Field] = api.Int(level.Privacy)
	if Covers(c, "ports", port("shop", "80")) {
		t.Error("one manager that went back has brought the earlier defaults back")
	}

	delete(other, level.Field)
	c.Dead["a"] = lifecycle.Member{Alive: true, Untrusted: true}
	if Covers(c, "ports", port("shop", "80")) {
		t.Error("a member's report has brought the earlier defaults back")
	}

	c.All = append(c.All, &lifecycle.Object{Key: Upgrade()})
	if !Covers(c, "ports", port("shop", "80")) {
		t.Error("the exemptions are not recorded yet, and the port is not covered")
	}
}

func TestPeopleMayEndTheirExemptionsButNotWidenThem(t *testing.T) {
	own, ofMachines := Key("shop", "ports"), Key("default", "tunnels")
	c := kindtest.NewCluster()
	c.All = append(c.All, covering(own, "service/shop/db 80", "service/shop/db 81"), covering(ofMachines, "machine/a"))

	for _, tt := range []struct {
		name       string
		edit       lifecycle.Edited
		privileged bool
	}{
		{"delete", lifecycle.Edited{Key: own, Deletes: true}, false},
		{"remove an entry", lifecycle.Edited{Key: own, After: covering(own, "service/shop/db 80").Fields}, false},
		{"add an entry", lifecycle.Edited{Key: own, After: covering(own, "service/shop/db 82").Fields}, true},
		{"create or undelete", lifecycle.Edited{Key: Key("blog", "ports")}, true},
		{"end that of the machines", lifecycle.Edited{Key: ofMachines, Deletes: true}, true},
		{"end that of the upgrade", lifecycle.Edited{Key: Upgrade(), Deletes: true}, true},
	} {
		if why := privilege(&lifecycle.Draft{Cluster: c}, tt.edit); (why != "") != tt.privileged {
			t.Errorf("%s: got %q; want the need for a privilege: %t", tt.name, why, tt.privileged)
		}
	}
}

func TestTheNoticeNamesTheUsesAndTheCommand(t *testing.T) {
	topic := Topic{Name: "ports", Keeps: "passes the firewall", Before: "Open the port."}
	entries := naming([]string{"service/shop/db 80", "service/shop/db2 81"}, []api.Key{port("shop", "").Object})
	f := topic.notice(Key("shop", "ports"), entries)
	const sentence, command = "service/shop/db 80 still passes the firewall", "peer delete exemption/shop/ports"
	if !strings.HasPrefix(f.Sentence, sentence) || f.Remedy.Command != command {
		t.Errorf("got %q, and the command %q", f.Sentence, f.Remedy.Command)
	}
}
