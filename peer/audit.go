package peer

import "starling.dev/starling/internal/auth/audit"

// recordAudit adds the record of a request to this machine's trail.
func recordAudit(c *Core, req Write, set [16]byte) {
	ch := audit.Append(c.replica.State(), c.turn.Self.ID, c.turn.Now)
	ch.Author, ch.Message, ch.Set = req.Author, req.Audit, set
	c.engine.Record(ch)
}

// AuditTrail returns the audit records of all machines, in no order.
func AuditTrail(c *Core) []audit.Entry { return audit.Read(c.replica.State()) }
