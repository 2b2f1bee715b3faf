package compose

import (
	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/base/secretname"
)

// A variable that shapes a spec, as a tag, a port or a host does, is public. A vague name such as PORT_AUTH, a random look, or a second
// use as a salt doesn't make it a credential.

var (
	// shapingSetting matches the paths of the settings whose values are public by nature.
	shapingSetting = lazy.Regexp(`^\.name$|^\.(volumes|networks)\.[^.]+\.name$|^\.(configs|secrets)\.[^.]+\.file$|` +
		`^\.services\..*?\.(image|ports|expose|user|group_add|hostname|domainname|container_name|networks|extra_hosts|volumes|tmpfs|` +
		`working_dir|mem_\w+|memswap_limit|shm_size|cpus|cpu_\w+|scale|deploy\.replicas|deploy\.resources)(\.|$)`)
	// freeSetting matches the paths below which a person chooses the keys.
	freeSetting = lazy.Regexp(`^\.services\..*?\.(labels|annotations|options|environment|args|x-[^.]*)(\.|$)`)
	// shapingLabel matches the hosts and ports in a label, which is written as KEY=VALUE.
	shapingLabel = lazy.Regexp(`Host(SNI)?\([^)]*\)|\.port=.*|(^|\.)caddy(_\d+)?=[^/]*(//[^/]*)?`)
	labelSetting = lazy.Regexp(`^\.services\..*?\.labels(?:\.|$)(.*)`)
)

// shapingParts returns the parts of a scalar that shape a spec.
func (s scalar) shapingParts() []string {
	if label := labelSetting().FindStringSubmatch(s.path); label != nil && label[1] == "" {
		return shapingLabel().FindAllString(s.text, -1)
	} else if label != nil {
		return shapingLabel().FindAllString(label[1]+"="+s.text, -1)
	}

	if shapingSetting().MatchString(s.path) && !freeSetting().MatchString(s.path) {
		return []string{s.text}
	}
	return nil
}

// findShaping records the variables that shape a spec.
func (v *variables) findShaping(scalars []scalar) {
	for _, s := range scalars {
		if !variableName().MatchString(s.text) {
			continue
		}
		for _, part := range s.shapingParts() {
			for _, match := range variableName().FindAllStringSubmatch(part, -1) {
				v.markShaping(match[1])
			}
		}
	}
}

// markShaping records a variable, and those from which its line builds it.
func (v *variables) markShaping(name string) {
	if v.shaping[name] {
		return
	}
	v.shaping[name] = true
	for _, part := range v.lines[name].Uses {
		v.markShaping(part)
	}
}

// isPublic reports whether a variable shapes a spec, and is no credential beyond doubt.
func (v *variables) isPublic(name, text string) bool {
	return v.shaping[name] && !secretname.IsObvious(name, text) && len(secretname.ByForm(text)) == 0
}
