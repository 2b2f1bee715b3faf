package present

import (
	"crypto/sha256"
	"fmt"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// AddHealth adds the checks of this machine, of its pods, and of its connections to the other machines.
func AddHealth(c *peer.Core, out *apiv1.HealthResponse) {
	check := func(name string, ok bool, fault string) {
		if out.Checks[name] = new(apiv1.Check); !ok {
			out.Checks[name].Fault = fault
		}
	}

	keys := []api.Key{{Kind: "Machine", Name: c.Self().Name}}
	for _, o := range c.Here() {
		keys = append(keys, o.Key)
	}
	for _, key := range keys {
		if seen, ok := c.See(key); ok && !seen.Object.Deleted {
			out.Checks[key.String()] = checkOf(seen)
		}
	}
	for _, m := range c.Members() {
		out.Checks["connection to "+m.Name] = checkConnection(c, m)
	}
	able, need := c.Quorum()
	check("quorum", able >= need, "too few voters are reachable")
	check("log", peer.SyncedOrAlone(c), "no other machine has the same entries")
	if c.Trust().Users() != nil {
		check(apiv1.UsersCheck, true, "")
	}
	if c.Trust().HasRanks() {
		check(apiv1.RanksCheck, true, "")
	}
}

// checkConnection also fails for a peer that is too old. The previous release has passed that check, so it ends the probation of this one.
func checkConnection(c *peer.Core, m peer.MemberInfo) *apiv1.Check {
	if !m.Alive {
		return &apiv1.Check{Fault: "the machine is silent"}
	}

	seen, known := c.See(api.Key{Kind: "Machine", Name: m.Name})
	if !known {
		return &apiv1.Check{}
	}
	if err := level.BelowFloor(seen.Object); err != nil {
		return &apiv1.Check{Fault: err.Message}
	}
	return &apiv1.Check{}
}

func checkOf(s engine.Seen) *apiv1.Check {
	o, out := Object(s), &apiv1.Check{}
	if s.Eval.Verdict != lifecycle.Converged {
		out.Fault = fmt.Sprintf("%s (%s)", o.GetVerdict(), o.GetPhase())
	}
	status := api.Fields(o.GetStatus())
	for _, name := range status.Keys("status.containers") {
		out.Processes = append(out.Processes, status.Int(api.Child("status.containers", name)+".pid"))
	}
	out.Spec = checkDigest(o)
	return out
}

// checkDigest changes when an object has a good reason for other processes: it was edited, or a container has finished its work.
// The previous release judges an upgrade by comparing this digest with its own, so it must stay the same otherwise.
func checkDigest(o *apiv1.Object) string {
	text := fmt.Append(nil, o.GetId(), o.GetFields())
	spec, status := api.Fields(o.GetFields()), api.Fields(o.GetStatus())
	for _, name := range status.Keys("status.containers") {
		isMain := spec.String(api.Child("spec.containers", name)+".role") == ""
		if isMain && status[api.Child("status.containers", name)+".exit"] == api.Int(0) {
			text = fmt.Append(text, " ", name)
		}
		text = append(text, status[api.Child(pod.FieldRecycled, name)]...)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}
