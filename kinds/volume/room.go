package volume

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
)

// The free space of machines is not in the log. So a volume notes the machines that have refused it, and tries the others first.

// purpose says why a machine needs room.
type purpose int

const (
	forCopy purpose = iota
	forMove
)

// full returns the machines that had no room, according to a volume's status.
func (p purpose) full(status fields.VolumeStatus) []string {
	if p == forCopy {
		return status.FullForCopy()
	}
	return status.FullForMove()
}

// noteRoom returns the list of full machines after a round to one machine.
func noteRoom(full []string, machine string, err error) []string {
	full = slices.DeleteFunc(slices.Clone(full), func(m string) bool { return m == machine && err == nil })
	if api.CodeOf(err) == api.DiskFull && !slices.Contains(full, machine) {
		full = append(full, machine)
	}
	return full
}

// full returns the machines that had no room for a volume of the group.
func (g *group) full(p purpose) (list []string) {
	for _, s := range g.volumes {
		list = append(list, p.full(s.status())...)
	}
	return list
}

// roomier returns the given machine, unless that is full and another one may have room. If none may, it says so.
func (g *group) roomier(p purpose, machine string, avoid ...string) (choice, why string) {
	if full := g.full(p); slices.Contains(full, machine) && !g.isHome(machine) {
		if p == forCopy && !(zoning{g}).isNear(machine) {
			holders := slices.DeleteFunc(slices.Clone(avoid), func(name string) bool { return name == machine })
			if other := (zoning{g}).fitApart(holders); other != "" {
				return other, ""
			}
		}
		if other, _ := g.fit(constraints{Avoid: append(full, avoid...)}); other != "" {
			return other, ""
		}
		why = "there is no room for the data on " + strings.Join(slices.Compact(slices.Sorted(slices.Values(full))), " or ") + ", and no other machine fits"
	}
	return machine, why
}

// lastRefusal returns a clause with the words of the full machine that was tried last, which give the sizes, or else "".
func lastRefusal(o *lifecycle.Object) string {
	for _, try := range []struct {
		step string
		purpose
	}{{stepSend, forMove}, {StepCopy, forCopy}} {
		if r := o.Results[try.step]; len(try.full(fields.VolumeStatus(r.Outputs))) > 0 && r.Message != "" {
			return "; the last attempt: " + r.Message
		}
	}
	return ""
}
