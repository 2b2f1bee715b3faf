package maintenance

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// FieldShutdown is the part of a machine's inventory that announces its orderly shutdown. The next start of its peer removes it.
const FieldShutdown = "status.loops.inventory.shutdown"

// Announce adds a shutdown to the outputs of the inventory, unless it is zero.
func Announce(out lifecycle.Outputs, s host.Shutdown) {
	if s.ID != 0 {
		out[FieldShutdown+".id"], out[FieldShutdown+".stopped"] = api.Int(s.ID), api.Bool(s.Stopped)
	}
}

// ShutdownOf returns the shutdown that a machine has announced, or the zero value.
func ShutdownOf(machine *lifecycle.Object) host.Shutdown {
	out := machine.Results["inventory"].Outputs
	return host.Shutdown{ID: out.Int(FieldShutdown + ".id"), Stopped: out.Bool(FieldShutdown + ".stopped")}
}
