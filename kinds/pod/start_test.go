package pod

import "testing"

func TestAPodWithATicketStartsAtMostOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		state startState
		want  startAction
	}{
		"a new pod":                    {startState{}, runContainers},
		"a restore comes first":        {startState{Restoring: true, Done: true, Ended: true}, haltForRestore},
		"ended":                        {startState{Done: true, Ended: true}, keepOutputs},
		"ended, and edited":            {startState{Ended: true}, runContainers},
		"a failed edit is undone":      {startState{Ended: true, HasCompleted: true}, stayCompleted},
		"a new ticket":                 {startState{HasTicket: true}, redeemTicket},
		"a start that the log knows":   {startState{HasTicket: true, Done: true}, runContainers},
		"it ran in another setting":    {startState{HasTicket: true, Done: true, SettingChanged: true}, giveUp},
		"it ended, and was then moved": {startState{HasTicket: true, Ended: true, SettingChanged: true}, removeEnded},
		"it runs here, and was refused elsewhere": {
			startState{HasTicket: true, Ended: true, SettingChanged: true, RefusedElsewhere: true}, redeemTicket,
		},
		"it ended, and stays": {
			startState{HasTicket: true, Done: true, Ended: true, SettingChanged: true}, keepOutputs,
		},
	} {
		if got := decideStart(tt.state); got != tt.want {
			t.Errorf("%s: the action is %q, want %q", name, got, tt.want)
		}
	}
}
