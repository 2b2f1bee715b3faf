// Package trail writes the audit trail, and lists it for those who may read it. Package audit defines the records, which the core
// needs too. Start reading at [Trail].
package trail
