package policy

import (
	"cmp"
	"fmt"
	"strings"
)

// Fence holds the connections that the local pods of a fork may open, beside those to the machine's name server. It applies on top of
// all Allows.
type Fence struct {
	Namespace string
	// Links lists the machine's ends of the pods' links, sorted.
	Links []string
	// Rules match the addresses that the pods ask for, which may be those of pods and services.
	Rules []OutsideRule
}

// Fences is the part of a plan that is for forks.
type Fences struct {
	List []Fence // sorted by namespace
	// Shut lists the links of fenced pods that have left the machine in the cluster's state, and may still run. They open no
	// connection. It is sorted.
	Shut []string
}

// Empty reports whether no link is fenced.
func (f Fences) Empty() bool { return len(f.List) == 0 && len(f.Shut) == 0 }

// String prints the fences, one line per object.
func (f Fences) String() string {
	var b strings.Builder
	for _, fence := range f.List {
		fmt.Fprintf(&b, "fence of %s on %s\n", fence.Namespace, strings.Join(fence.Links, ", "))
		for _, r := range fence.Rules {
			fmt.Fprintf(&b, "  %s\n", r.text())
		}
	}
	if len(f.Shut) > 0 {
		fmt.Fprintf(&b, "shut: %s\n", strings.Join(f.Shut, ", "))
	}
	return b.String()
}

func (r OutsideRule) text() string {
	text := fmt.Sprintf("%s: to %s", r.Name, cmp.Or(join(r.Ranges), "nothing"))
	if len(r.Except) > 0 {
		text += " except " + join(r.Except)
	}
	return text + portsText(r.Ports)
}
