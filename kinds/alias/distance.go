package alias

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// count is the number of aliases that objects can have.
const count = netstack.LastAlias - netstack.FirstAlias + 1

// preferred returns the position, below count, at which the search for an object's alias begins. The pods that follow each other
// in a parent's slot have the same one. It depends only on values that managers write.
func preferred(o *lifecycle.Object) int {
	name := o.ID
	if parent := o.Fields.String("spec.parent.object"); parent != "" {
		name = fmt.Sprint(parent, " ", o.Fields.Int("spec.parent.slot"))
	}
	sum := sha256.Sum256([]byte(name))
	return int(binary.BigEndian.Uint64(sum[:]) % count)
}

// Distance returns how far an alias that a member has chosen is from the number that its object prefers, and 0 for any other.
// An honest member chooses a near one. One that it copies from another pod is almost always farther than it is for that pod.
func Distance(o *lifecycle.Object) int {
	a := Of(o)
	if !a.IsValid() || !o.Results["address"].Untrusted {
		return 0
	}
	d := int(netstack.AliasNumber(a)) - netstack.FirstAlias - preferred(o)
	return max(d, -d)
}
