package host

// Upgrade is the state of a machine's last upgrade. It is zero if there was none.
type Upgrade struct {
	Request       int64
	Phase, Reason string
}
