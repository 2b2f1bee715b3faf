package volume

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// The free space of machines is not in the log. So a volume notes the machines that have refused it, and tries the others first.
const (
	fullForCopy = "status.fullForCopy"
	fullForMove = "status.fullForMove"
)

// noteRoom updates the list of full machines at a path, after a round to one of them.
func noteRoom(out lifecycle.Outputs, path, machine string, err error) {
	list := slices.DeleteFunc(out.Strings(path), func(m string) bool { return m == machine && err == nil })
	if api.CodeOf(err) == api.DiskFull && !slices.Contains(list, machine) {
		list = append(list, machine)
	}
	out[path] = api.List(list...)
	if len(list) == 0 {
		delete(out, path)
	}
}

// full returns the machines that had no room for a volume of the group.
func (g *group) full(path string) (list []string) {
	for _, s := range g.volumes {
		list = append(list, s.Status.Strings(path)...)
	}
	return list
}

// roomier returns the given machine, unless that is full and another one may have room. If none may, it says so.
func (g *group) roomier(path, machine string, avoid ...string) (choice, why string) {
	if full := g.full(path); slices.Contains(full, machine) && !g.isHome(machine) {
		if path == fullForCopy && !(zoning{g}).isNear(machine) {
			holders := slices.DeleteFunc(slices.Clone(avoid), func(name string) bool { return name == machine })
			if other := (zoning{g}).fitApart(holders); other != "" {
				return other, ""
			}
		}
		if other, _ := g.fit(Wish{Avoid: append(full, avoid...)}); other != "" {
			return other, ""
		}
		why = "there is no room for the data on " + strings.Join(slices.Compact(slices.Sorted(slices.Values(full))), " or ") + ", and no other machine fits"
	}
	return machine, why
}

// lastRefusal returns a clause with the words of the full machine that was tried last, which give the sizes, or else "".
func lastRefusal(o *lifecycle.Object) string {
	for _, try := range []struct{ step, path string }{{"send", fullForMove}, {"copy", fullForCopy}} {
		if r := o.Results[try.step]; len(r.Outputs.Strings(try.path)) > 0 && r.Message != "" {
			return "; the last attempt: " + r.Message
		}
	}
	return ""
}
