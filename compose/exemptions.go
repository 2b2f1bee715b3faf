package compose

import (
	"context"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/site"
)

// isExempt is [exemption.Covers] for a client. A fork takes the files of its source, so it has the source's exemptions for those.
func isExempt(ctx context.Context, c Cluster, topic string, u exemption.Use) (bool, error) {
	behind, err := machineWithout(ctx, c, level.Privacy) // such a peer may not know the kind
	if err != nil || behind != "" {
		return behind != "", err
	}

	upgrade, err := get(ctx, c, exemption.Upgrade())
	if upgrade != nil {
		return true, nil
	}
	if err != nil && !client.Is(err, api.Forbidden) { // the people of one project may not read it
		return false, err
	}

	name := u.Key(topic).Namespace
	namespace, err := get(ctx, c, fork.Key(name))
	if err != nil {
		return false, err
	}
	if f, isFork := fork.Read(name, namespace.GetFields()); isFork {
		u = u.In(f.Source)
	}

	o, err := get(ctx, c, u.Key(topic))
	return slices.Contains(api.Fields(o.GetFields()).Strings(exemption.FieldCovers), u.String()), err
}

// The upgrade has no labels, so its exemptions about them cover all sites that might rely on one. The first apply of a site's labels
// records in the inventory which ones they do rely on. No other one counts for that site from then on.

// reliance holds the exemptions about labels for one apply.
type reliance struct {
	// sites lists those of the last apply, even if they have been deleted since.
	sites []api.Key
	// earlier has the inputs before the apply, and used the topics that it relies on. Both are by the lines of sites.
	earlier inputs
	used    map[string][]string
}

// relianceOf reads the last inventory of a project, so that `down` changes nothing for the next `up`.
func relianceOf(ctx context.Context, c Cluster, namespace string) (reliance, error) {
	last, err := lastOf(ctx, c, config.Key(namespace, inventory))
	r := reliance{earlier: inputsOf(last.GetFields()), used: map[string][]string{}}
	for line := range strings.FieldsSeq(api.Fields(last.GetFields()).String(inventoryField)) {
		key := api.Key{Namespace: namespace}
		key.Kind, key.Name, _ = strings.Cut(line, "/")
		if site.Is(key) {
			r.sites = append(r.sites, key)
		}
	}
	return r, err
}

// allows reports whether the labels of a site may use an exemption.
func (r reliance) allows(key api.Key, topic string) bool {
	in, isRecorded := r.earlier[lineOf(key)]
	return slices.Contains(r.sites, key) && (!isRecorded || slices.Contains(in.Exemptions, topic))
}

// use records that the labels of a site use an exemption.
func (r reliance) use(key api.Key, topic string) {
	r.used[lineOf(key)] = append(r.used[lineOf(key)], topic)
}

// keepOpen keeps all exemptions for the sites without a record that route to one of some services, whose labels the apply lacks.
func (r reliance) keepOpen(ctx context.Context, c Cluster, unread []string) error {
	for _, key := range r.sites {
		if _, isRecorded := r.earlier[lineOf(key)]; isRecorded {
			continue
		}
		last, err := lastOf(ctx, c, key)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(servicesOf(last.GetFields()), func(name string) bool { return slices.Contains(unread, name) }) {
			r.used[lineOf(key)] = []string{exemption.PlainSites, exemption.UnnamedProxy}
		}
	}
	return nil
}

// topicsOf returns the exemptions that count for an object after the apply.
func (r reliance) topicsOf(line string) []string {
	return unique(slices.Concat(r.earlier[line].Exemptions, r.used[line]))
}
