package facts

import (
	"context"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules/machine"
	"starling.dev/starling/feature/diagnose/rules/network"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// crashLookups is how long a lookup counts for a container that keeps exiting. It exceeds the longest back-off.
const crashLookups = 10 * time.Minute

// checkLookups reports the names that this machine's pods have looked up, with and without success.
func (t *Traffic) checkLookups(ctx context.Context) (list []finding.Finding, err error) {
	now := time.Now()
	pods, since, failed := map[api.Key]*network.Lookups{}, map[api.Key]time.Time{}, map[api.Key]time.Time{}
	err = t.Containers.eachStarted(ctx, func(o *lifecycle.Object) {
		from, hasFailed := lookupsCountFrom(o, now)
		pods[o.Key], since[o.Key] = &network.Lookups{Pod: o.Key, Owner: pod.Owner(o), Servers: map[string]time.Duration{}}, from
		if hasFailed {
			failed[o.Key] = from
		}
	})
	if err != nil {
		return nil, err
	}

	for _, c := range t.Names.Server.Contacts() { // the latest of a server comes last
		if l := pods[c.Pod]; l != nil && !c.Last.Before(since[c.Pod]) {
			l.Servers[c.Server.Name+"."+c.Server.Namespace] = now.Sub(c.Last)
		}
	}
	for _, m := range t.Names.Server.Misses(now, failed) {
		if l := pods[m.Pod]; l != nil {
			l.Missing = append(l.Missing, network.MissingName(m))
		}
	}
	for key, hosts := range t.Names.Server.FencedHosts(now) {
		if l := pods[key]; l != nil {
			l.Fenced = hosts
		}
	}
	for _, n := range t.Names.Server.IPv6Names(now) {
		if l := pods[n.Pod]; l != nil {
			l.IPv6Only = append(l.IPv6Only, network.IPv6Name{Name: n.Name, Lookups: n.Lookups, Relayable: n.Relayable})
		}
	}

	for _, key := range slices.SortedFunc(maps.Keys(pods), api.Key.Compare) {
		list = append(list, network.LookupsRules.Judge(*pods[key])...)
	}
	return list, nil
}

// lookupsCountFrom returns the time before which a pod's lookups may be those of an earlier spec, and whether the pod has failed.
func lookupsCountFrom(o *lifecycle.Object, now time.Time) (from time.Time, failed bool) {
	result := o.Results["container"]
	if _, code := pod.FailedExit(result.Outputs); code != 0 {
		return time.Time{}, true
	}

	crashes := result.Code == api.ContainerExited
	for _, name := range result.Outputs.Keys("status.containers") {
		at := api.Child("status.containers", name)
		started := result.Outputs.Time(at + ".started")
		crashes = crashes || (result.Outputs.Int(at+".restarts") > 0 && now.Sub(started) < time.Minute)
		if from.IsZero() || started.Before(from) {
			from = started
		}
	}
	if crashes {
		return now.Add(-crashLookups), true
	}
	return from.Add(-time.Second), false // a program can ask before its start is recorded
}

// checkResolvers reports an outage of the machine's resolvers.
func (t *Traffic) checkResolvers(ctx context.Context) ([]finding.Finding, error) {
	t.Names.Upstream.Retry(ctx)

	now := time.Now()
	o, down := t.Names.Upstream.Outage(now)
	return machine.ResolversRules.Judge(machine.Resolvers{
		Down: down, Rejecting: o.Rejecting, Since: o.Since, Queries: o.Queries, Pods: t.Names.Server.Unanswered(now),
		Addresses: o.Resolvers, Override: t.ResolvConf,
	}), nil
}
