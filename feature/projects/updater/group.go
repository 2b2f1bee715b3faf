package updater

import (
	"slices"

	"starling.dev/starling/api"
)

// group holds deployments of one project that change together.
type group []*subject

// groupsOf joins the deployments of a project that share a tag, also through others. One that only reports stays alone.
func groupsOf(all []*subject) (groups []group) {
	for _, s := range all {
		joined := group{s}
		groups = slices.DeleteFunc(groups, func(g group) bool {
			shares := slices.ContainsFunc(g, s.changesWith)
			if shares {
				joined = slices.Concat(g, joined)
			}
			return shares
		})
		groups = append(groups, joined)
	}
	return groups
}

func (s *subject) changesWith(other *subject) bool {
	return s.key.Namespace == other.key.Namespace && !s.onlyReports() && !other.onlyReports() &&
		slices.ContainsFunc(s.containers, func(c container) bool { return len(group{other}.following(c.tag)) > 0 })
}

func (g group) keys() (keys []api.Key) {
	for _, s := range g {
		keys = append(keys, s.key)
	}
	return keys
}

// tags returns the tags of the containers, sorted.
func (g group) tags() (tags []string) {
	for _, s := range g {
		for _, c := range s.containers {
			tags = append(tags, c.tag)
		}
	}
	slices.Sort(tags)
	return slices.Compact(tags)
}

// following returns the containers with a tag.
func (g group) following(tag string) (list []container) {
	for _, s := range g {
		list = append(list, slices.DeleteFunc(slices.Clone(s.containers), func(c container) bool { return c.tag != tag })...)
	}
	return list
}
