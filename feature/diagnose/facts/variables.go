package facts

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/diagnose/rules/container"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/pod"
)

// ipv6Word matches text that may be an IPv6 address.
var ipv6Word = lazy.Regexp(`[[:xdigit:]]{1,4}(?::[[:xdigit:]]{0,4}){2,7}`)

// vacantAddress returns the first address of the cluster in a spec that belongs to nothing, or "", and its place.
func (k *Containers) vacantAddress(s pod.Setup) (address, place string) {
	for _, name := range slices.Sorted(maps.Keys(s.Env)) {
		if a := k.vacantIn(s.Env[name].Text); a != "" {
			return a, "variable " + name
		}
	}
	return k.vacantIn(s.CommandLine), "command or args"
}

func (k *Containers) vacantIn(text string) string {
	for _, word := range ipv6Word().FindAllString(text, -1) {
		a, err := netip.ParseAddr(word)
		if err != nil || !k.Cluster.Contains(a) || !k.Directory.Synced() {
			continue
		}

		bytes := a.As16()
		drawn := bytes[12]|bytes[13] != 0 // the lower ones are reserved; see netstack.RandomAddress
		if _, owned := k.Directory.Owner(a); drawn && !owned {
			return a.String()
		}
	}
	return ""
}

// values describes the variables that refer to configs and secrets.
func (k *Containers) values(s pod.Setup) (list []container.Value) {
	if s.Data.Version == "" {
		return nil
	}

	env, _ := datadir.Expand(nil, datadir.Of(k.Namespace).EnvFile(s.Data)) // a container may only mount its values
	for _, entry := range slices.Sorted(slices.Values(env)) {
		name, value, _ := strings.Cut(entry, "=")
		if v := s.Env[name]; len(v.Sources) > 0 {
			list = append(list, container.Value{
				Variable: name, Sources: v.Sources, Lines: len(slices.Collect(strings.Lines(value))),
				FinalBreak: strings.TrimRight(value, "\r\n") != value && !strings.HasSuffix(v.Text, "\n"),
			})
		}
	}
	return list
}
