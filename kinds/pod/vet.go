package pod

import (
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// FeignsMount reports whether only a member says that a pod uses a volume, which is not on that member. Such a pod must not
// influence where the volume goes.
func FeignsMount(o *lifecycle.Object, key api.Key, c lifecycle.Cluster) bool {
	if !MountIsHearsay(o, key) {
		return false
	}
	v, exists := c.Object(key)
	return !exists || volume.In(c, v).Claim.Machine != o.Results["container"].Executor
}

// MountIsHearsay reports whether only a member says that one of a volume's users uses it, and not the pod's spec.
func MountIsHearsay(o *lifecycle.Object, key api.Key) bool {
	if !o.Results["container"].Untrusted || !volume.Is(key) {
		return false
	}
	image, _ := ImageVolume(o.Key, o.Fields)
	return key != image && !slices.ContainsFunc(Volumes(o.Key, o.Fields), func(n lifecycle.Need) bool { return n.Key == key })
}

// vet implements [lifecycle.Kind.Vet]. On a member, a pod has an address from the member's prefix, or the one that a manager gave it.
// With any other, the member would get the packets for another pod, or make services and sites connect to it.
func vet(r lifecycle.Report) bool {
	const path = "status.address"
	if !r.Outputs.Has(path) || r.Outputs[path] == r.Attested[path] {
		return true
	}

	a, err := netip.ParseAddr(r.Outputs.String(path))
	if !r.Routed {
		return err == nil && a.Is6() && !a.Is4In6() && a.IsGlobalUnicast()
	}
	return r.Prefix.Contains(a) && a != netstack.MachineAddress(r.Prefix) && a != netstack.MeshAddress(r.Prefix)
}
