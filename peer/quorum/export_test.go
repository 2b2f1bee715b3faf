package quorum

// Err returns the error with which the change abandoned the round.
func (r *Round) Err() error { return r.err }
