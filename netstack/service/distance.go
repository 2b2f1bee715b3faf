package service

import "slices"

// Preferred returns the endpoints that get new connections: the near ones, or all if distance does not count.
func (s Service) Preferred() []Endpoint { return preferred(s.Endpoints) }

// preferred returns the endpoints that are not far, or all if there is none.
func preferred(all []Endpoint) []Endpoint {
	near := slices.DeleteFunc(slices.Clone(all), func(e Endpoint) bool { return e.Far })
	if len(near) == 0 {
		return all
	}
	return near
}

// heedsDistance reports whether a service prefers the near ones among some pods of one rank. It does not with affinity,
// where all machines must choose the same pod for a client. Nor does it during a rollout, where each revision must get
// its share of the requests, wherever its pods are. Some pod must be known to be near, or a machine that is not
// measured yet would get all requests.
func (d *Directory) heedsDistance(s Spec, pods []Pod) bool {
	someNear := false
	templates := map[string]string{} // by parent
	for _, p := range pods {
		if other, known := templates[p.Parent]; known && other != p.Template {
			return false
		}
		templates[p.Parent] = p.Template
		someNear = someNear || d.machines[p.Machine].Near
	}
	return someNear && !s.Affinity
}
