package text

import (
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

// Audit is [Style.Audit] without a terminal.
//
// Deprecated: Use [Style.Audit].
func Audit(entries []*apiv1.HistoryEntry) string { return Style{}.Audit(entries) }

// ContainerUsage is [Style.ContainerUsage] without a terminal.
//
// Deprecated: Use [Style.ContainerUsage].
func ContainerUsage(list []*apiv1.ContainerUsage, byMemory bool, older []string) string {
	return Style{}.ContainerUsage(list, byMemory, older)
}

// MachineUsage is [Style.MachineUsage] without a terminal.
//
// Deprecated: Use [Style.MachineUsage].
func MachineUsage(list []*apiv1.MachineUsage) string { return Style{}.MachineUsage(list) }

// Traffic is [Style.Traffic] without a terminal.
//
// Deprecated: Use [Style.Traffic].
func Traffic(t *apiv1.Traffic) string { return Style{}.Traffic(t) }

// Users is [Style.Users] without a terminal.
//
// Deprecated: Use [Style.Users].
func Users(list []*apiv1.UserInfo, wide bool, now time.Time) string {
	return Style{Now: now}.Users(list, wide)
}
