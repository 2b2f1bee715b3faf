package network

import (
	"reflect"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/kinds/secret"
	servicekind "starling.dev/starling/kinds/service"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/peer"
)

// subscribe sets the kinds that each part of this machine follows.
func (f *Follower) subscribe() {
	f.machines, f.pools = map[api.Key]*lifecycle.Object{}, map[api.Key]api.Fields{}
	f.allows, f.served = map[api.Key]policy.Allow{}, map[api.Key]sites.Site{}
	f.secrets = map[api.Key]map[string]string{}
	f.pods = &subscription{kind: "Pod", update: f.updatePod, known: func() (keys []api.Key) {
		for _, p := range f.directory.Pods() {
			keys = append(keys, p.Key)
		}
		return keys
	}}
	pageSites, pageConfigs := f.errorPages.subscribe()
	failoverPods, failoverVolumes := f.failovers.subscribe()
	f.siteFilter.hides = f.fences.hides
	f.subscriptions = []*subscription{
		f.fences.subscribe(func() { // first, since pods and sites depend on it
			f.pods.version = 0
			f.borders.current = false
			f.siteFilter.reread()
		}),
		f.borders.exemptions(func() { f.pods.version = 0 }),
		f.pods,
		f.services("Service", servicekind.Entry),
		f.services("Deployment", deployment.Entry),
		f.siteFilter.apply(f.services("Site", func(o *lifecycle.Object) service.Spec {
			return sitekind.Entry(o, netstack.MachineAddress(f.cfg.Own))
		})),
		keep("Machine", f.machines, func(o *lifecycle.Object) *lifecycle.Object { return o }),
		keep("Pool", f.pools, func(o *lifecycle.Object) api.Fields { return o.Fields }),
		f.host.takeovers(),
		f.host.kept.subscribe(),
		f.borders.outdatedBy(keep("Allow", f.allows, allow.Entry)),
		keep("Secret", f.secrets, func(o *lifecycle.Object) map[string]string { return o.Fields.Map(secret.Values) }),
		f.siteFilter.apply(keep("Site", f.served, siteEntry)),
		pageSites, pageConfigs,
		failoverPods, failoverVolumes,
	}
}

// updatePod passes a changed pod to the directory and the host ports.
func (f *Follower) updatePod(k api.Key, o *lifecycle.Object) {
	f.host.update(k, o)
	old, known := f.directory.Pod(k)
	if o == nil {
		delete(f.stopping.pods, k)
		if known {
			f.leftovers.forget(old.ID)
			f.change.GonePods = append(f.change.GonePods, k)
		}
		return
	}

	p := f.entry(o)
	f.borders.exempt(&p, o, f.cfg.Self)
	if p.ID == old.ID && p.Revision == old.Revision {
		p.Template = old.Template // saves the hash when all pods are read again
	} else if p.Parent != "" {
		p.Template = podset.Hash(o.Fields)
	}
	if !known || !reflect.DeepEqual(old, p) {
		f.change.Pods = append(f.change.Pods, p)
	}
}

// services returns a subscription that passes the objects of a kind to the directory as services. An entry is zero for an
// object that is none.
func (f *Follower) services(kind string, entry func(*lifecycle.Object) service.Spec) *subscription {
	update := func(k api.Key, o *lifecycle.Object) {
		var now service.Spec
		if o != nil {
			now = entry(o)
		}

		old, known := f.directory.Service(k)
		delete(f.stopping.services, k)
		if exists := now.Key == k; !exists && known && !f.stopping.keepService(old) {
			f.change.GoneServices = append(f.change.GoneServices, k)
		} else if exists && (!known || !reflect.DeepEqual(old.Spec, now)) {
			f.change.Services = append(f.change.Services, now)
		}
	}
	return &subscription{kind: kind, update: update, known: func() (keys []api.Key) {
		for _, s := range f.directory.Services() {
			if s.Kind == kind {
				keys = append(keys, s.Key)
			}
		}
		return keys
	}}
}

// updateMachines passes the members to the directory. The objects of removed machines may remain for a while.
func (f *Follower) updateMachines(members []peer.MemberInfo) {
	objects := make([]*lifecycle.Object, len(members))
	for i, m := range members {
		objects[i] = f.machine(m.Name)
	}
	f.roster.update(objects)

	f.change.Synced, f.begun.waits, f.members = f.synced, false, make(map[string]crdt.MachineID, len(members))
	for i, m := range members {
		silent := f.begun.silent(m.ID, m.Alive)
		if objects[i] == nil {
			continue
		}
		f.members[m.Name] = m.ID
		old, known := f.directory.Machine(m.Name)
		now := f.roster.entries[i]
		now.Silent = silent
		now.Doubtful = f.begun.doubts(m.ID, silent || f.balancer.watch.Lost(m.ID))
		now.Far = f.cfg.Far != nil && f.cfg.Far(m.ID)
		now.Near = f.cfg.Near != nil && f.cfg.Near(m.ID)
		if !known || old != now {
			f.change.Machines = append(f.change.Machines, now)
		}
	}
	for _, m := range f.directory.Machines() {
		if _, member := f.members[m.Name]; !member {
			f.change.GoneMachines = append(f.change.GoneMachines, m.Name)
		}
	}
}

// entry converts a pod for the directory. It keeps a draining pod out of services, and a retained one in them.
func (f *Follower) entry(o *lifecycle.Object) service.Pod {
	p := f.leftovers.demote(f.stopping.keep(o, pod.Entry(o, f.graph)))
	f.fences.fence(&p, o.Fields)
	if len(pod.Bound(o.Fields)) > 0 && f.isBoundDown(o.Key) {
		p.Wanted = false
	}
	f.exclude(o, &p)
	if f.retained[o.ID] && !p.Serving {
		p.Outdated = true
	}
	return p
}
