package level

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// This program works in one cluster with the release before it, and with no older one.
const (
	// Floor is the level of that release.
	Floor = 18
	// FloorRelease is its version.
	FloorRelease = "0.4.0"
	// FloorField is a field that this level has added, as `peer explain` takes it.
	FloorField = "Namespace.lifecycle.fork.source"
)

// BelowFloor returns an error with the step to take if a machine's peer is older than [FloorRelease].
func BelowFloor(machine *lifecycle.Object) *api.Error {
	status := machine.Select("status.version", Field)
	if !Lacks(status, Floor) {
		return nil
	}

	const format = "%s runs %s, and this release works only beside %s or later; first upgrade all machines to %[3]s, one release at a time"
	return api.Errorf(api.Invalid, format, machine.Key.Name, status.String("status.version"), FloorRelease)
}

// CheckFloor returns the error of the first running machine that is [BelowFloor]. A silent one may never return, and doesn't count.
func CheckFloor(c lifecycle.Cluster) *api.Error {
	for _, machine := range c.Objects("Machine") {
		err := BelowFloor(machine)
		if err != nil && c.Belongs(machine.Key.Name) && c.Member(machine.Key.Name).Alive {
			return err
		}
	}
	return nil
}

// ReachesFloor reports whether some machine has reported [Floor] or a higher level.
func ReachesFloor(c lifecycle.Cluster) bool {
	return slices.ContainsFunc(c.Objects("Machine"), func(m *lifecycle.Object) bool { return m.Select(Field).Int(Field) >= Floor })
}
