package compose

import (
	"context"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/kinds/volume"
)

// noteConflicts says what happens to files that change in the project and that a service may have written, too. Only the
// machine of the volume knows which ones it has.
func (p *Project) noteConflicts(ctx context.Context, c Cluster) error {
	for key, origin := range p.writable {
		existing, err := get(ctx, c, volume.Key(p.Namespace, nameOf(origin)))
		if err != nil {
			return err
		}
		if existing == nil {
			continue
		}

		old, err := revealedSpec(ctx, c, key) // if there is none, every file is new
		if err != nil {
			return err
		}
		if changed := changedFiles(filesIn(key, old), filesIn(key, p.Objects[key])); changed != "" {
			p.note("%s is writable, so %s does not overwrite a version that a service has written; "+
				"it is then set aside in the volume, below .starling-incoming", origin, changed)
		}
	}

	slices.Sort(p.Notes)
	return nil
}

// changedFiles names the first files that are new or differ.
func changedFiles(before, after map[string]string) string {
	const most = 3

	var names []string
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if old, existed := before[name]; !existed || old != after[name] {
			names = append(names, name)
		}
	}
	if len(names) > most {
		names = append(names[:most], "any other changed file")
	}
	if len(names) == 0 {
		return ""
	}
	return "your " + strings.Join(names, " or ")
}
