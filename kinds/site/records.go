package site

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
)

// The outputs of the step records, beside [maintenance.FieldCleared].
const (
	groupZone = groupOrder + ".records"
	// fieldPublished lists the addresses of all hosts, and fieldLast those that stay only because nothing replaces them.
	fieldPublished = groupZone + ".addresses"
	fieldLast      = groupZone + ".last"
	// fieldOwned maps hosts to the addresses of the cluster's records.
	fieldOwned = groupZone + ".owned"
	// fieldForeign maps hosts to the addresses of their foreign records, and fieldAliases to the targets of their CNAME records.
	fieldForeign = groupZone + ".foreign"
	fieldAliases = groupZone + ".aliases"
	// fieldOldTTL is the time until which caches may have records with a longer TTL than that of the spec.
	fieldOldTTL = groupZone + ".oldTTLUntil"
)

// How often a zone is checked for changes by others: at rest, and while a person may be removing records that are in the way.
const (
	driftCheck    = 15 * time.Minute
	obstacleCheck = 2 * time.Minute
)

// rereadRetry is the backoff while some of several hosts fail. Each attempt reads them all, and providers limit the calls.
var rereadRetry = lifecycle.Retry{Base: 20 * time.Second, Max: 5 * time.Minute}

// records makes the hosts of a site lead to its entrances. The site works without its provider, so ready only wants the step.
// It has no undo, since removing the records would take the hosts off the net.
func records() lifecycle.Step {
	return lifecycle.Step{
		Name:     maintenance.StepRecords,
		If:       []string{fieldRecordsProvider, derivedKept},
		Requires: []string{maintenance.StepEntrances},
		WantedBy: []string{api.TargetReady},
		Before:   []string{stepCertificate}, // an authority must find the hosts
		Where:    lifecycle.OnExecutor,
		Reads:    []string{"spec.hosts", groupRecords, "taken", groupEntrances},
		Consults: []string{"Secret", "members"},
		Outputs:  []string{groupZone},
		Timeout:  5 * time.Minute,
		Next:     nextCheck,
		Retry:    lifecycle.Retry{Base: 2 * time.Second, Max: 2 * time.Minute},
		Do:       host.Do(keepRecords),

		FreshBackoff: true,
	}
}

func nextCheck(f api.Fields, last time.Time) time.Time {
	if len(f.Keys(fieldForeign))+len(f.Keys(fieldAliases)) > 0 {
		return last.Add(obstacleCheck)
	}
	return last.Add(driftCheck)
}

func keepRecords(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if !in.Fields.Has(fieldRecordsProvider) {
		return lifecycle.Outputs{}, nil
	}

	want := wantedRecords(in)
	kept, err := h.KeepRecords(ctx, want)
	kept.At = later(kept.At, in.Now)

	hosts := knownHosts(want, kept, in.Previous)
	out := zoneOutputs(want, hosts)
	noteOldTTL(out, in.Previous, want, kept)
	noteCleared(out, in, want, kept)
	if err == nil {
		return out, nil
	}

	delete(out, fieldLast) // they may stay because of the failure
	e := &lifecycle.Error{Code: api.RecordsFailed, Message: err.Error(), Outputs: out}
	if known, ok := errors.AsType[*api.Error](err); ok && (known.Code == api.ValueMissing || known.Code == api.NoMajority) {
		e.Code, e.Wait = known.Code, true
		return nil, e
	}

	backoff := &lifecycle.Backoff{Err: e}
	if demanded, ok := errors.AsType[*lifecycle.Backoff](err); ok {
		backoff.After = demanded.After
	}
	if len(want.Hosts) > 1 && len(kept.Hosts) > 0 {
		backoff.Retry = rereadRetry
	}
	return nil, backoff
}

// knownHosts returns the records of the wanted hosts. One that could not be read has those of the previous attempt.
func knownHosts(want host.Records, kept host.KeptRecords, previous lifecycle.Outputs) map[string]host.HostRecords {
	hosts := map[string]host.HostRecords{}
	for _, name := range want.Hosts {
		owned, foreign := previous.Strings(api.Child(fieldOwned, name)), previous.Strings(api.Child(fieldForeign, name))
		hosts[name] = host.HostRecords{
			Addresses: parseAddresses(slices.Concat(owned, foreign)), Foreign: parseAddresses(foreign),
			Alias: previous.String(api.Child(fieldAliases, name)),
		}
	}
	maps.Copy(hosts, kept.Hosts)
	return hosts
}

// wantedRecords leaves out the hosts whose requests another site gets, so that each host has one writer.
func wantedRecords(in lifecycle.Inputs) host.Records {
	f := in.Fields
	var addresses []string
	for _, m := range f.Keys(maintenance.FieldEntrances) {
		addresses = append(addresses, f.Strings(api.Child(maintenance.FieldEntrances, m))...)
	}

	isTaken := func(host string) bool { return f.Has(api.Child("taken", host)) }
	return host.Records{
		Provider: f.String(fieldRecordsProvider), Server: f.String(fieldRecordsServer),
		Secret:    secret.Key(in.Key.Namespace, f.String(fieldRecordsSecret)),
		Hosts:     slices.DeleteFunc(slices.Clone(f.Strings("spec.hosts")), isTaken),
		Addresses: parseAddresses(addresses), Adopt: parseAddresses(f.Strings(fieldRecordsAdopt)), TTL: ttlOf(f),
	}
}

// zoneOutputs describes the records that the hosts have.
func zoneOutputs(want host.Records, hosts map[string]host.HostRecords) lifecycle.Outputs {
	out := lifecycle.Outputs{}
	var published, last []netip.Addr
	for name, h := range hosts { // the order has no effect
		owned := without(h.Addresses, h.Foreign)
		published = append(published, h.Addresses...)
		last = append(last, without(owned, want.Addresses)...)

		if len(owned) > 0 {
			out[api.Child(fieldOwned, name)] = addressList(owned)
		}
		if len(h.Foreign) > 0 {
			out[api.Child(fieldForeign, name)] = addressList(h.Foreign)
		}
		if h.Alias != "" && !slices.Contains(want.Hosts, h.Alias) { // an alias of another host follows its records
			out[api.Child(fieldAliases, name)] = api.Str(h.Alias)
		}
	}

	if len(published) > 0 {
		out[fieldPublished] = addressList(published)
	}
	if len(last) > 0 {
		out[fieldLast] = addressList(last)
	}
	return out
}

func noteOldTTL(out, previous lifecycle.Outputs, want host.Records, kept host.KeptRecords) {
	until := previous.Time(fieldOldTTL)
	if kept.LongestTTL > want.TTL {
		until = later(until, kept.At.Add(kept.LongestTTL))
	}
	if until.After(kept.At) {
		out[fieldOldTTL] = api.Time(until)
	}
}

// noteCleared tells the drain of each withdrawn machine until when it must wait. Only the cluster's own records hold up a drain,
// and not those with an address that an entrance has too, as behind one NAT.
func noteCleared(out lifecycle.Outputs, in lifecycle.Inputs, want host.Records, kept host.KeptRecords) {
	var owned []netip.Addr
	for _, host := range out.Keys(fieldOwned) {
		owned = append(owned, parseAddresses(out.Strings(api.Child(fieldOwned, host)))...)
	}
	remains := func(a netip.Addr) bool { return slices.Contains(owned, a) && !slices.Contains(want.Addresses, a) }

	for _, m := range in.Fields.Keys(maintenance.FieldWithdrawn) {
		since, until := maintenance.Since(maintenance.FieldCleared, m), maintenance.Until(m)
		out[since] = in.Fields[maintenance.Since(maintenance.FieldWithdrawn, m)]
		switch {
		case slices.ContainsFunc(parseAddresses(in.Fields.Strings(withdrawnAddresses(m))), remains):
		case in.Previous[since] == out[since] && in.Previous.Has(until):
			out[until] = in.Previous[until]
		case len(owned) == 0:
			out[until] = api.Time(kept.At)
		default:
			out[until] = api.Time(later(kept.At.Add(want.TTL), out.Time(fieldOldTTL)))
		}
	}
}

func without(list, others []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(list), func(a netip.Addr) bool { return slices.Contains(others, a) })
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
