package level_test

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
)

// cluster lets a struct embed the interface, which has a method of its own name.
type cluster = lifecycle.Cluster

// oldMachines is a cluster of machines that report no level. The one named member has that rank.
type oldMachines struct {
	cluster
	names []string
}

func (oldMachines) UpToDate() bool      { return false }
func (oldMachines) Belongs(string) bool { return true }

func (oldMachines) Member(name string) lifecycle.Member {
	return lifecycle.Member{Untrusted: name == "member"}
}

func (c oldMachines) Objects(kind string) (list []*lifecycle.Object) {
	for _, name := range c.names {
		status := map[string]lifecycle.Result{"inventory": {Outputs: api.Fields{"status.version": `"0.1.0"`}}}
		list = append(list, &lifecycle.Object{Key: api.Key{Kind: kind, Name: name}, Results: status})
	}
	return list
}

func TestAMemberIsNoManagerThatIsBehind(t *testing.T) {
	c := oldMachines{names: []string{"member", "manager"}}
	if got := level.Behind(c, level.Floor); got != "member" {
		t.Errorf("the first machine is %q", got)
	}
	if got := level.ManagerBehind(c, level.Floor); got != "manager" {
		t.Errorf("the first manager is %q", got)
	}
}
