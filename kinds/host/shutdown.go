package host

// Shutdown is a stage of a machine's orderly shutdown. It is zero until that begins.
type Shutdown struct {
	// ID tells this shutdown from earlier ones.
	ID int64
	// Stopped means that all containers have ended, so nothing writes to the volumes any more.
	Stopped bool
}
