package lifecycle

import "starling.dev/starling/api"

// Kinship is a [Cluster] that finds objects by their kin; see [Kind.Kin].
type Kinship interface {
	// Kin returns the objects of all kinds in a namespace that have this kin, sorted by key. It returns nil if there are
	// so many that chance spreads them. Shortly after a start it may miss objects of other machines.
	Kin(namespace, kin string) []*Object
	// Peek is like [Cluster.Object], but records no read. A step that followed its own object would wake itself by each result.
	Peek(key api.Key) (*Object, bool)
}
