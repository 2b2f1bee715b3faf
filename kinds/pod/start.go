package pod

// This file decides whether a pod's containers may run. The runtime decides which of them it has to replace.

// startState is the input of [decideStart].
type startState struct {
	// Restoring is true while no container may run, because a volume is restored or converted.
	Restoring bool
	// Done is true if the step has succeeded with the same reads before.
	Done bool
	// Ended is true if all containers have exited permanently, according to the last outputs.
	Ended bool
	// HasCompleted is true if the reads are back at those of [containerOutputs.Completed].
	HasCompleted bool

	HasVolumes bool
	// HasTicket is true if the pod may start only once.
	HasTicket bool
	// SettingChanged is true if a pod with a ticket has outputs from another [setting].
	SettingChanged bool
	// RefusedElsewhere is true if the outputs are those of another machine that could not start it, while its containers are here.
	RefusedElsewhere bool
}

// startAction is the next action of the step container.
type startAction string

const (
	// runContainers makes the containers run as the spec says.
	runContainers startAction = "run"
	// redeemTicket does so too, unless the voters say that another start has used the ticket.
	redeemTicket startAction = "redeem"
	// haltForRestore stops the containers, and waits.
	haltForRestore startAction = "halt"
	// keepOutputs does nothing. removeEnded also keeps the outputs, but removes the containers.
	keepOutputs startAction = "keep"
	removeEnded startAction = "remove"
	// stayCompleted removes the containers of the edit that was undone, and reports a success for each.
	stayCompleted startAction = "stay completed"
	// giveUp removes the containers, and reports [ExitUnknown] for each.
	giveUp startAction = "give up"
)

func decideStart(s startState) startAction {
	switch {
	case s.Restoring:
		return haltForRestore
	case s.Done && s.Ended: // it has no claim to its ticket or volumes any more, and a new lease would start it again
		return keepOutputs
	case s.HasCompleted:
		return stayCompleted
	case !s.HasTicket:
		return runContainers
	case s.RefusedElsewhere && !s.HasVolumes:
		return redeemTicket

	// The voters forget old tickets, so a start that the log knows counts first.
	case s.SettingChanged && s.Ended:
		return removeEnded
	case s.SettingChanged:
		return giveUp
	case s.Done:
		return runContainers
	}
	return redeemTicket
}
