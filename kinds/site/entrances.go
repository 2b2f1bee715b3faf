package site

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// An entrance is a machine to which the DNS records of a site should lead.

const (
	groupEntrances = groupOrder + ".entrances"
	// fieldChosen is when the entrances last changed. With it, the records are checked even if the entrances have changed back, since
	// a lost machine may have written the zone in between.
	fieldChosen = groupEntrances + ".since"
	// derivedEntrances maps the machines that should be entrances to their addresses.
	derivedEntrances = "entrances"
	// derivedDrained lists the drained machines that are or were entrances.
	derivedDrained = "drainedMachines"
	// derivedKept is set while the steps for records have outputs, so that they drop those after spec.dns was removed.
	derivedKept = "keptRecords"
)

// maxEntrances bounds the machines for each IP family, so that an answer fits a small packet.
const maxEntrances = 8

// entrances chooses the machines for a site's records. The choice is a step, since only the executor asks the voters.
func entrances() lifecycle.Step {
	return lifecycle.Step{
		Name:    maintenance.StepEntrances,
		If:      []string{fieldRecordsProvider, derivedKept},
		Where:   lifecycle.OnExecutor,
		Reads:   []string{fieldRecordsProvider, derivedEntrances, derivedDrained},
		Outputs: []string{groupEntrances},
		Timeout: 5 * time.Second,
		Decide:  chooseEntrances,
	}
}

func chooseEntrances(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	out := lifecycle.Outputs{}
	if !in.Fields.Has(fieldRecordsProvider) {
		return out, nil
	}

	now := api.Time(v.Now())
	out[fieldChosen] = now
	for _, m := range in.Fields.Keys(derivedEntrances) {
		out[api.Child(maintenance.FieldEntrances, m)] = in.Fields[api.Child(derivedEntrances, m)]
	}

	for _, m := range slices.Concat(in.Previous.Keys(maintenance.FieldWithdrawn), in.Previous.Keys(maintenance.FieldEntrances)) {
		entrance, since := api.Child(maintenance.FieldEntrances, m), maintenance.Since(maintenance.FieldWithdrawn, m)
		if out.Has(entrance) || v.Member(m).Removed {
			continue
		}
		out[since] = cmp.Or(in.Previous[since], now)
		out[withdrawnAddresses(m)] = cmp.Or(in.Previous[withdrawnAddresses(m)], in.Previous[entrance])
		if slices.Contains(in.Fields.Strings(derivedDrained), m) {
			out[maintenance.DrainedSince(m)] = cmp.Or(in.Previous[maintenance.DrainedSince(m)], now)
		}
	}
	return out, nil
}

func withdrawnAddresses(machine string) string {
	return api.Child(maintenance.FieldWithdrawn, machine) + ".addresses"
}

// deriveEntrances adds the reads of the step entrances.
func deriveEntrances(o *lifecycle.Object, c lifecycle.Cluster, fields api.Fields) {
	chosen := o.Results[maintenance.StepEntrances].Outputs
	if len(chosen)+len(o.Results[maintenance.StepRecords].Outputs) > 0 {
		fields[derivedKept] = "true"
	}
	if o.Deleted || !o.Fields.Has(fieldRecordsProvider) {
		return
	}

	able := map[string][]netip.Addr{}
	for _, m := range candidates(o, c) {
		name := m.Key.Name
		isLeaving := maintenance.Drained(c, name) || maintenance.ShutdownOf(m).ID != 0
		if !isLeaving && lackedPort(o, m) == 0 && answers(c, name, chosen.Has(api.Child(maintenance.FieldEntrances, name))) {
			able[name] = publicAddresses(m)
		}
	}
	for name, addresses := range limited(o.Key, able) {
		fields[api.Child(derivedEntrances, name)] = addressList(addresses)
	}

	listed := slices.Concat(chosen.Keys(maintenance.FieldEntrances), chosen.Keys(maintenance.FieldWithdrawn))
	drained := slices.DeleteFunc(listed, func(name string) bool { return !maintenance.Drained(c, name) })
	slices.Sort(drained)
	fields[derivedDrained] = api.List(drained...)
}

// candidates returns the machines that serve a site, and have the labels for its records.
func candidates(site *lifecycle.Object, c lifecycle.Cluster) (list []*lifecycle.Object) {
	c.Follow(api.Key{Kind: "Machine"})
	allowed, require := selector.Of(c, site.Key.Namespace), site.Fields.Map(groupRecordsRequire)
	for _, m := range c.Objects("Machine") {
		labelled := sched.Machine{Name: m.Key.Name, Labels: m.Fields.Map("spec.labels")}
		if !m.Deleted && allowed.SharesSecrets(c, m.Key.Name) && labelled.Mismatch(require, nil) == "" {
			list = append(list, m)
		}
	}
	return list
}

// answers reports whether a machine counts as alive. An entrance does until a majority of the voters finds it silent. Any other
// machine must be heard from here, so a new executor, or one without a majority, brings no dead machine back.
func answers(c lifecycle.Cluster, machine string, isEntrance bool) bool {
	m := c.Member(machine)
	if m.Alive || !isEntrance || m.Silent {
		return m.Alive
	}

	c.Ask(machine)
	return true
}

// lackedPort returns a port that a site needs and that does not lead to it on a machine, or 0.
func lackedPort(site, machine *lifecycle.Object) int64 {
	const httpsPort = 443
	port := machine.Results["inventory"].Outputs.Int(maintenance.FieldLackedSitePort)
	hasTLS := Secret(site.Key, site.Fields).Name != "" || site.Fields.Bool(fieldPassthrough)
	if port == httpsPort && !hasTLS {
		return 0
	}
	return port
}

// publicAddresses returns those that a person gave a machine, or else those that it has found.
func publicAddresses(machine *lifecycle.Object) []netip.Addr {
	if given := machine.Fields.Strings(maintenance.FieldPublic); len(given) > 0 {
		return parseAddresses(given)
	}
	return parseAddresses(machine.Results["inventory"].Outputs.Strings(maintenance.FieldFoundPublic))
}

// limited returns the addresses of at most maxEntrances machines for each IP family. Sites prefer different machines.
func limited(site api.Key, able map[string][]netip.Addr) map[string][]netip.Addr {
	names := slices.SortedFunc(maps.Keys(able), func(a, b string) int {
		return cmp.Or(cmp.Compare(sched.Score(site.String(), b), sched.Score(site.String(), a)), cmp.Compare(a, b))
	})

	chosen := map[string][]netip.Addr{}
	for _, bits := range []int{32, 128} {
		room := maxEntrances
		for _, name := range names {
			ofFamily := slices.DeleteFunc(slices.Clone(able[name]), func(a netip.Addr) bool { return a.BitLen() != bits })
			if len(ofFamily) > 0 && room > 0 {
				chosen[name] = append(chosen[name], ofFamily...)
				room--
			}
		}
	}
	return chosen
}

// parseAddresses returns the valid addresses in a list, sorted and each once.
func parseAddresses(texts []string) (list []netip.Addr) {
	for _, text := range texts {
		if a, err := netip.ParseAddr(text); err == nil {
			list = append(list, a.Unmap())
		}
	}
	slices.SortFunc(list, netip.Addr.Compare)
	return slices.Compact(list)
}

// addressList returns addresses as the value of a field.
func addressList(addresses []netip.Addr) string {
	var texts []string
	for _, a := range addresses {
		texts = append(texts, a.String())
	}
	slices.Sort(texts)
	return api.List(slices.Compact(texts)...)
}
