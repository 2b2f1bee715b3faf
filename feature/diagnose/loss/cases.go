package loss

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/sched"
)

// Any stands for each machine and each zone in turn.
const Any = "any"

const zonePrefix = sched.LabelZone + "="

// Case is a set of machines that die together.
type Case struct {
	Name     string
	Machines []string
}

// Cases returns the losses that people mean by the names of machines and zones, or by [Any].
func Cases(c *peer.Core, names []string) ([]Case, *api.Error) {
	var machines []string
	zones := map[string][]string{}
	for _, m := range c.Members() {
		machines = append(machines, m.Name)
		if o, ok := c.Cluster(nil).Object(machineKey(m.Name)); ok {
			if zone, labelled := o.Fields.Map("spec.labels")[sched.LabelZone]; labelled {
				zones[zonePrefix+zone] = append(zones[zonePrefix+zone], m.Name)
			}
		}
	}
	if len(names) == 0 || slices.Equal(names, []string{Any}) {
		return eachInTurn(machines, zones), nil
	}

	names = slices.Compact(slices.Sorted(slices.Values(names)))
	all := Case{Name: strings.Join(names, ", ")}
	for _, name := range names {
		machine := strings.TrimPrefix(name, "machine/")
		switch zone := zones[zonePrefix+strings.TrimPrefix(name, zonePrefix)]; {
		case slices.Contains(machines, machine):
			all.Machines = append(all.Machines, machine)
		case zone != nil:
			all.Machines = append(all.Machines, zone...)
		default:
			known := slices.Concat(machines, slices.Sorted(maps.Keys(zones)))
			hint := cmp.Or(api.DidYouMean(name, known), fmt.Sprintf("; `peer machine ls` lists them, and %q alone tries each", Any))
			return nil, api.Errorf(api.NotFound, "this cluster has no machine or zone %q%s", name, hint)
		}
	}
	slices.Sort(all.Machines)
	all.Machines = slices.Compact(all.Machines)
	return []Case{all}, nil
}

// eachInTurn leaves out the zones that have only one machine, or all.
func eachInTurn(machines []string, zones map[string][]string) (list []Case) {
	for _, name := range machines {
		list = append(list, Case{name, []string{name}})
	}
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		if n := len(zones[zone]); n > 1 && n < len(machines) {
			list = append(list, Case{zone, zones[zone]})
		}
	}
	return list
}

// WeakPoints names the cases that the cluster would not survive, in one line, or returns "". It has a forecast for each case.
func WeakPoints(cases []Case, forecasts []Forecast) string {
	const most = 3
	var list []string
	for i, f := range forecasts {
		if !f.Survives() {
			list = append(list, fmt.Sprintf("%s (%s)", cases[i].Name, f.harm()))
		}
	}
	if len(list) > most {
		list = append(list[:most], fmt.Sprintf("%d more", len(list)-most))
	}
	return finding.List(list)
}

// harm names the first thing that would be lost, and counts the others.
func (f Forecast) harm() string {
	var names []string
	if !f.Majority() {
		names = append(names, "the majority")
	}
	for _, s := range f.Statements {
		name := cmp.Or(s.Parent, s.Subject, s.Object.String())
		if s.Fate.Fails() && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}

	if len(names) > 1 {
		return fmt.Sprintf("%s and %d more", names[0], len(names)-1)
	}
	return names[0]
}
