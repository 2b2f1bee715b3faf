package peer

import (
	"time"

	"starling.dev/starling/peer/audit"
)

// recordAudit adds the record of a request to this machine's trail.
func recordAudit(c *Core, req Write, set [16]byte) {
	ch := audit.Append(c.replica.State(), c.turn.Self.ID, c.turn.Now)
	ch.Author, ch.Message, ch.Set = req.Author, req.Audit, set
	c.engine.Record(ch)
}

// AuditTrail returns the audit records of all machines, in no order.
func AuditTrail(c *Core) []audit.Entry { return audit.Read(c.replica.State()) }

// AuditTrailBetween is like [AuditTrail], for the machines that belong to the cluster, and the hours of a period.
func AuditTrailBetween(c *Core, from, to time.Time) (entries []audit.Entry) {
	for _, m := range c.turn.Trust.List {
		entries = append(entries, audit.ReadBetween(c.replica.State(), m.ID, from, to)...)
	}
	return entries
}
