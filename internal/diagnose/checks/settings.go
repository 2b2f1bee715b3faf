package checks

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// correcting returns a remedy for a wrong name, address or port of a server. The text has one %s, where the places belong that
// may have this setting.
func correcting(text string) remedy {
	return func(c Container, line string) finding.Remedy {
		places := c.settings()
		r := finding.Remedy{Text: fmt.Sprintf(text, places.Text), Command: places.Command}

		if name := c.extraHostIn(line); name != "" {
			r.Text = fmt.Sprintf("The entry %s gives %s the address %s. If that is outdated, correct or remove it with `%s`. Otherwise, %s",
				api.Child("spec.extraHosts", name), name, strings.Join(c.Setup.ExtraHosts[name], " and "), r.Command,
				strings.ToLower(r.Text[:1])+r.Text[1:])
		}
		return r
	}
}

// settings names the parts of the spec that configure the container's program, as a phrase that begins with "in".
func (c Container) settings() finding.Remedy {
	var fields, mounts, places []string
	for field, set := range map[string]bool{
		c.field("env"): len(c.Setup.Env) > 0, c.field("command"): c.Setup.HasCommand, c.field("args"): c.Setup.HasArgs,
		"spec.extraHosts": len(c.Setup.ExtraHosts) > 0,
	} {
		if set {
			fields = append(fields, field)
		}
	}
	slices.Sort(fields)
	for _, m := range c.Setup.Mounts {
		if m.Type == pod.MountValues {
			mounts = append(mounts, m.Field)
		}
	}

	var edit finding.Remedy
	if len(fields) > 0 {
		edit = c.edit("in " + strings.Join(fields, " or ") + " with %s")
		places = append(places, edit.Text)
	}
	if len(mounts) > 0 {
		places = append(places, "in the files of "+strings.Join(mounts, " or "))
	}
	if len(places) == 0 {
		places = append(places, "in the program's own settings")
	}
	return finding.Remedy{Text: strings.Join(places, ", or "), Command: edit.Command}
}

// hostWord matches a name or an address, with its port if it has no brackets.
var hostWord = regexp.MustCompile(`[\w.:-]+`)

// extraHostIn returns the name of an entry of spec.extraHosts whose name or address a line contains, or "".
func (c Container) extraHostIn(line string) string {
	hosts := map[string]bool{}
	for _, word := range hostWord.FindAllString(strings.ToLower(line), -1) {
		word = strings.TrimRight(word, ".:")
		if _, err := netip.ParseAddr(word); err != nil {
			word, _, _ = strings.Cut(word, ":")
		}
		hosts[word] = true
	}

	for _, name := range slices.Sorted(maps.Keys(c.Setup.ExtraHosts)) {
		hasAddress := slices.ContainsFunc(c.Setup.ExtraHosts[name], func(text string) bool {
			address, err := netip.ParseAddr(text)
			return err == nil && hosts[address.String()]
		})
		if hasAddress || hosts[strings.ToLower(name)] {
			return name
		}
	}
	return ""
}
