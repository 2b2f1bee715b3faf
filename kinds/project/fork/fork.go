package fork

import (
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// The fields of a fork's Namespace.
const (
	Group         = "lifecycle.fork"
	FieldSource   = Group + ".source"
	FieldHosts    = Group + ".hosts"
	FieldPublic   = Group + ".public"
	FieldAllow    = Group + ".allow"
	FieldSleep    = Group + ".sleep"
	FieldLifetime = Group + ".lifetime"
	FieldEnds     = Group + ".ends"
)

// The marks of a fork's workloads, and of its Namespace. Each requires a label that no machine has in the eyes of an older peer.
const (
	WorkloadMark  = `spec.require."` + sched.LabelFence + `"`
	NamespaceMark = `spec.machines.require."` + sched.LabelFence + `"`
)

// The login of a fork's sites: the name of a secret, and that of its value.
const (
	LoginSecret = "fork-login"
	LoginUser   = "preview"
)

// Fork holds the settings of a fork.
type Fork struct {
	Name, Source string
	// Hosts maps the hosts of the source's sites to those of the fork's. [AnyHost] stands for a site without hosts.
	Hosts map[string]string
	// Public means that its sites have no password.
	Public bool
	// Exits are the ways through the fence.
	Exits []Exit
	// Sleep is the idle time after which its apps sleep. Lifetime is the time from a deploy to Ends. Each is zero for never.
	Sleep, Lifetime time.Duration
	Ends            time.Time
}

// AnyHost is the key in [Fork.Hosts] of a site that names no host.
const AnyHost = "*"

// Key returns the key of a namespace's Namespace.
func Key(name string) api.Key { return api.Key{Kind: "Namespace", Name: name} }

// Read returns the fork that the fields of a Namespace describe, and whether they describe one.
func Read(name string, f api.Fields) (Fork, bool) {
	if !f.Has(FieldSource) {
		return Fork{}, false
	}

	fork := Fork{
		Name: name, Source: f.String(FieldSource), Hosts: map[string]string{}, Public: f.Bool(FieldPublic),
		Sleep: f.Duration(FieldSleep), Lifetime: f.Duration(FieldLifetime), Ends: f.Time(FieldEnds),
	}
	for _, pair := range f.Strings(FieldHosts) {
		theirs, ours, _ := strings.Cut(pair, "=")
		fork.Hosts[theirs] = ours
	}
	for _, text := range f.Strings(FieldAllow) {
		if exit, err := ParseExit(text); err == nil { // one of a later release stays closed
			fork.Exits = append(fork.Exits, exit)
		}
	}
	return fork, true
}

// Of returns the fork of a name, and whether the namespace is one.
func Of(c lifecycle.Cluster, namespace string) (Fork, bool) {
	o, exists := c.Follow(Key(namespace))
	if !exists || o.Deleted {
		return Fork{}, false
	}
	return Read(namespace, o.Fields)
}

// Is reports whether a namespace is a fork.
func Is(c lifecycle.Cluster, namespace string) bool {
	_, is := Of(c, namespace)
	return is
}

// Fields is the inverse of [Read].
func (f Fork) Fields() api.Fields {
	var hosts, exits []string
	for _, theirs := range slices.Sorted(maps.Keys(f.Hosts)) {
		hosts = append(hosts, theirs+"="+f.Hosts[theirs])
	}
	for _, exit := range f.Exits {
		exits = append(exits, exit.Text)
	}

	fields := api.Fields{FieldSource: api.Str(f.Source)}
	set := func(path, value string, has bool) {
		if has {
			fields[path] = value
		}
	}
	set(FieldHosts, api.List(hosts...), len(hosts) > 0)
	set(FieldPublic, api.Bool(true), f.Public)
	set(FieldAllow, api.List(exits...), len(exits) > 0)
	set(FieldSleep, api.Duration(f.Sleep), f.Sleep > 0)
	set(FieldLifetime, api.Duration(f.Lifetime), f.Lifetime > 0)
	set(FieldEnds, api.Time(f.Ends), f.Lifetime > 0)
	return fields
}

// HostsFor returns the fork's hosts for a site that names some hosts, sorted.
func (f Fork) HostsFor(named []string) (hosts []string) {
	if len(named) == 0 {
		named = []string{AnyHost}
	}
	for theirs, ours := range f.Hosts {
		if slices.ContainsFunc(named, func(h string) bool { return strings.EqualFold(h, theirs) || strings.EqualFold(h, ours) }) {
			hosts = append(hosts, ours)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// MayServe reports whether a site for visitors has the fork's hosts and password. It lacks them if a peer that did not know the fork
// has written it.
func (f Fork) MayServe(site api.Fields) bool {
	hosts := site.Strings("spec.hosts")
	return len(hosts) > 0 && slices.Equal(hosts, f.HostsFor(hosts)) && (f.Public || site.String("spec.auth.basic") == LoginSecret)
}

// DescribeFence says what its pods reach, for people.
func (f Fork) DescribeFence() string {
	text := "its pods reach only each other"
	for _, exit := range f.Exits {
		text += ", and " + exit.Text
	}
	return text
}

// Describe returns clauses for people: its source, its exits and its end.
func (f Fork) Describe(now time.Time) []string {
	end := "it is deleted with its data in "
	switch left := f.Ends.Sub(now); {
	case f.Ends.IsZero():
		end = "it never expires"
	case left <= 0:
		end = "its time is over"
	case left < 2*time.Minute:
		end += api.FormatDuration(left.Round(time.Second))
	case left < 2*time.Hour:
		end += api.FormatDuration(left.Round(time.Minute))
	default:
		end += api.FormatDuration(left.Round(time.Hour))
	}
	return []string{"it is a fork of " + f.Source, f.DescribeFence(), end}
}
