package specs

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// mostReadings is how often a command reads its files while other changes of the project come first.
const mostReadings = 5

// retryIfOvertaken calls write, which reads files and applies them, again if another change has come between.
// isWritten means that none has.
func (s sources) retryIfOvertaken(c *command.Parts, write func() (isWritten bool, err error)) error {
	for reading := 1; ; reading++ {
		isWritten, err := write()
		if isWritten || !client.Is(err, api.Overtaken) || reading == mostReadings || slices.Contains(s.files, terminal.StdinName) {
			return err
		}
		c.Term.Say("another change of the project came first; reading the files again")
	}
}
