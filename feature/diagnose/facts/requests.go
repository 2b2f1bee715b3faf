package facts

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules/traffic"
	"starling.dev/starling/feature/sites"
	outcome "starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/service"
)

// checkRequests reports the routes whose pods fail. It skips the sites in maintenance, whose only visitors are at work on them.
func (t *Traffic) checkRequests(context.Context) ([]finding.Finding, error) {
	open := slices.DeleteFunc(slices.Clone(t.Proxy.Sites()), func(s sites.Site) bool { return s.Maintenance != nil })
	return traffic.SiteRules.Judge(t.requests(open...)...), nil
}

// describeRequests returns the evidence for `why`. It has counts, which change with each request.
func (t *Traffic) describeRequests(context.Context) (list []finding.Finding, _ error) {
	sites := t.Proxy.Sites()
	for _, s := range t.requests(sites...) {
		list = append(list, traffic.RouteRules.Judge(s.Routes...)...)
	}
	return append(list, traffic.HostsRules.Judge(t.hosts(sites)...)...), nil
}

// requests returns the facts of those sites that have rows in the proxy's table.
func (t *Traffic) requests(sites ...sites.Site) (list []traffic.Site) {
	_, report := t.Proxy.Health()
	rows := map[api.Key][]outcome.Outcome{}
	for _, o := range report.Outcomes {
		rows[o.Site] = append(rows[o.Site], o)
	}

	owner := owners(t.Directory)
	for _, s := range sites {
		if len(rows[s.Key]) == 0 {
			continue
		}

		facts := traffic.Site{Machine: t.Self()}
		for _, r := range s.Routes {
			route := t.settingsOf(s.Key, r)
			for _, o := range rows[s.Key] {
				if o.Path == r.Path {
					addOutcome(&route, o, owner(o.Pod.Addr()).Pod)
				}
			}
			facts.Routes = append(facts.Routes, route)
		}
		list = append(list, facts)
	}
	return list
}

func (t *Traffic) settingsOf(key api.Key, r sites.Route) traffic.Route {
	route := traffic.Route{
		Site: key, Path: r.Path, HTTP2: r.HTTP2, TLS: r.PodTLS.On, Timeout: r.Timeout, Strips: r.Options != nil && r.Options.Strip != "",
	}
	for _, b := range r.Backends {
		if b.Weight > 0 {
			backend, _ := t.Directory.Named(key.Namespace, b.Service) // one that is gone has no pods
			route.Backends, route.Ready = append(route.Backends, b.Service), route.Ready+len(backend.Endpoints)
		}
	}
	return route
}

// addOutcome adds a row to the facts of its route. The rows of one pod are adjacent. p is nil if the pod has just gone.
func addOutcome(r *traffic.Route, o outcome.Outcome, p *service.Pod) {
	if !o.Pod.IsValid() {
		r.Own = append(r.Own, o)
		return
	}
	if p == nil {
		return
	}

	if len(r.Pods) == 0 || r.Pods[len(r.Pods)-1].At != o.Pod {
		r.Pods = append(r.Pods, traffic.Pod{Name: p.Key.String(), Machine: p.Machine, At: o.Pod})
	}
	if last := &r.Pods[len(r.Pods)-1]; o.Result == outcome.Served {
		last.Served = o
	} else {
		last.Outcomes = append(last.Outcomes, o)
	}
}

func (t *Traffic) hosts(served []sites.Site) (list []traffic.Hosts) {
	_, report := t.Proxy.Health()
	var unknown []string
	for _, o := range report.Outcomes {
		wasAdded := func(s sites.Site) bool { return s.Matches(o.Request) }
		if o.Result == outcome.UnknownHost && !slices.ContainsFunc(served, wasAdded) {
			unknown = append(unknown, o.Request)
		}
	}

	for _, s := range served {
		list = append(list, traffic.Hosts{Site: s.Key, Own: s.Hosts, Unknown: unknown})
	}
	return list
}
