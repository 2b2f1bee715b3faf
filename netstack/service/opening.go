package service

import "slices"

// Opening says which of a pod's ports accept connections, by name. It covers the containers that are ready from their start, for lack
// of a probe. It is immutable.
type Opening struct {
	// Awaited may open at any moment, and Closed have had their time.
	Open, Awaited, Closed []string `json:",omitempty"`
	// Probed is true if another container has a probe.
	Probed bool `json:",omitempty"`
}

// UsualPorts returns the ports that a new pod is expected to open, beside some others. Each is open in one of them, and has stayed
// closed in none. So a port that the program never uses, or only in its leader, holds nothing up.
func UsualPorts(all []Opening) (usual []string) {
	var open, closed []string
	for _, o := range all {
		open = appendNew(open, o.Open)
		closed = appendNew(closed, o.Closed)
	}

	for _, name := range open {
		if !slices.Contains(closed, name) {
			usual = append(usual, name)
		}
	}
	return usual
}

func appendNew(list, names []string) []string {
	for _, name := range names {
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

// Lacks reports whether one of the usual ports has yet to open.
func (o Opening) Lacks(usual []string) bool {
	return slices.ContainsFunc(o.Awaited, func(name string) bool { return slices.Contains(usual, name) })
}

// IsDeaf reports whether the pod has watched ports, and neither they nor a probe show that it accepts connections.
func (o Opening) IsDeaf() bool {
	return !o.Probed && len(o.Open) == 0 && len(o.Awaited)+len(o.Closed) > 0
}

// laggards returns a test for those of some pods that would refuse connections which the others accept.
func laggards(pods []Pod) func(Pod) bool {
	isIncomplete := func(p Pod) bool { return len(p.Opening.Awaited) > 0 || p.Opening.IsDeaf() }
	listens := func(p Pod) bool { return len(p.Opening.Open) > 0 }
	if !slices.ContainsFunc(pods, isIncomplete) || !slices.ContainsFunc(pods, listens) {
		return noPod
	}

	all := make([]Opening, len(pods))
	for i, p := range pods {
		all[i] = p.Opening
	}
	usual := UsualPorts(all)
	return func(p Pod) bool { return p.Opening.IsDeaf() || p.Opening.Lacks(usual) }
}

func noPod(Pod) bool { return false }
