package peer

import "time"

// Resign makes this machine give up its seat among the voters. It may get one again after Lasts.
type Resign struct{ Lasts time.Duration }

// Event implements [Event].
func (Resign) Event() {}
