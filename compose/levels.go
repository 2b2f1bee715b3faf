package compose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/site"
)

// fitPeers leaves out the fields that an older peer of the cluster doesn't know. The project then runs as it does in that
// peer's release.
func (p *Project) fitPeers(ctx context.Context, c Cluster) error {
	machines, err := c.Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	if err != nil {
		return err
	}

	for _, m := range machines.GetObjects() {
		if !level.Lacks(m.GetStatus(), level.Latest()) || m.GetDeleting() {
			continue
		}
		if err := cmp.Or(p.refuseMisread(m), p.refuseUnrestricted(m)); err != nil {
			return err
		}
		if dropped := p.dropUnknown(m.GetStatus()); len(dropped) > 0 {
			p.Omitted = append(p.Omitted, fmt.Sprintf("%s: the peer of %s is too old; upgrade it, and apply again",
				strings.Join(dropped, ", "), m.GetKey().GetName()))
		}
	}

	slices.Sort(p.Omitted)
	return nil
}

// refuseMisread fails if the peer of a machine would give a program a reference in place of its value.
func (p *Project) refuseMisread(machine *apiv1.Object) error {
	for _, key := range p.Keys() {
		for _, path := range p.Objects[key].Paths() {
			if level.Lacks(machine.GetStatus(), level.SinceValue(path, p.Objects[key][path])) {
				return fmt.Errorf("%s has a variable in %s, and the peer of %s is too old to keep that out of the history; run `peer upgrade`",
					key, path, machine.GetKey().GetName())
			}
		}
	}
	return nil
}

// refuseUnrestricted fails if the peer of a machine does not know a restriction that the files ask for.
func (p *Project) refuseUnrestricted(machine *apiv1.Object) error {
	for _, key := range p.Keys() {
		f := p.Objects[key]
		restrictions := []string{site.FieldHeaderAliases}
		if f.String(update.Settings+".mode") != update.ModeReport {
			restrictions = append(restrictions, update.FieldExcept)
		}

		for _, path := range restrictions {
			if f.Has(path) && level.Lacks(machine.GetStatus(), level.Since(kinds.Catalog(), key.Kind, path)) {
				return fmt.Errorf("%s needs %s, and the peer of %s is too old for that; run `peer upgrade`", key, path, machine.GetKey().GetName())
			}
		}
	}
	return nil
}

// dropUnknown removes the fields that a machine with this status doesn't know, and returns their patterns.
func (p *Project) dropUnknown(machine api.Fields) (patterns []string) {
	for key, fields := range p.Objects {
		for path := range fields {
			field, _ := kinds.Catalog().FieldOf(key.Kind, path)
			if level.Lacks(machine, level.Since(kinds.Catalog(), key.Kind, path)) {
				delete(fields, path)
				patterns = append(patterns, field.Path)
			}
		}
	}
	return unique(patterns)
}
