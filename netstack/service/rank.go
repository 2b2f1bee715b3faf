package service

// Rank orders the pods that could take a connection. Those of one rank get connections only while no pod has a better one.
type Rank int

// The ranks, from the best.
const (
	Fit      Rank = iota
	Outdated      // it still serves, but its containers will be replaced
	Starting      // it counts as ready, but has yet to open a port that the other pods have open
	Doubtful      // its machine is silent; it may still be reachable, and a service's name must keep an address
	Unfit         // it gets no connections
)

// Rank returns the rank of a pod for connections that need a ready one.
func (d *Directory) Rank(p Pod) Rank {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.rank(p, p.Serving)
}

func (d *Directory) rank(p Pod, wanted bool) Rank {
	home, isMember := d.machines[p.Home]
	switch {
	case !p.Address.IsValid():
		return Unfit
	case wanted && d.machines[p.Machine].Doubtful:
		return Doubtful
	case wanted && d.next[p.Key]:
		return Outdated
	case wanted:
		return Fit
	case p.Outdated && isMember && !home.Doubtful:
		return Outdated
	case p.Outdated && isMember && p.Stateless: // any other pod that fails over must get nothing at its old place
		return Doubtful
	}
	return Unfit
}
