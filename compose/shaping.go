package compose

import (
	"strings"

	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/secretname"
)

// A variable that shapes a spec, as a tag, a port or a host does, is public. A vague name such as MEM_AUTH, a random look, or a second
// use as a salt doesn't make it a credential.

var (
	// shapingSetting matches the paths of the settings whose values are public by nature.
	shapingSetting = lazy.Regexp(`^\.name$|^\.(volumes|networks)\.[^.]+\.name$|^\.(configs|secrets)\.[^.]+\.file$|` +
		`^\.services\..*?\.(image|ports|expose|user|group_add|hostname|domainname|container_name|networks|extra_hosts|volumes|tmpfs|` +
		`working_dir|mem_\w+|memswap_limit|shm_size|cpus|cpu_\w+|scale|deploy\.replicas|deploy\.resources)(\.|$)`)
	// freeSetting matches the paths below which a person chooses the keys.
	freeSetting  = lazy.Regexp(`^\.services\..*?\.(labels|annotations|options|environment|args|x-[^.]*)(\.|$)`)
	labelSetting = lazy.Regexp(`^\.services\..*?\.labels(?:\.|$)(.*)`)
	siteSetting  = lazy.Regexp(`^\.services\..*?\.` + siteExtension + `(\.(hosts|port|canonicalHost))?$`)
	caddySite    = lazy.Regexp(`^caddy(_\d+)?$`)
	hostMatcher  = lazy.Regexp(`Host(SNI)?\([^)]*\)`)
	// insertion matches a variable. With the second group, as in ${NAME:+word}, its value is not inserted.
	insertion = lazy.Regexp(`\$\{?(\w+)(:?\+)?`)
	keyFile   = lazy.Regexp(`^[\w./-]*\.(pem|key|crt|p12|pfx|jks|htpasswd)$`)
)

// insertedIn returns the variables whose values a text inserts.
func insertedIn(text string) (names []string) {
	for _, match := range insertion().FindAllStringSubmatch(text, -1) {
		if match[2] == "" {
			names = append(names, match[1])
		}
	}
	return names
}

// findShaping records the variables that shape a spec.
func (v *variables) findShaping(scalars []scalar) {
	for _, s := range scalars {
		if !strings.Contains(s.text, "$") {
			continue
		}

		label := labelSetting().FindStringSubmatch(s.path)
		switch {
		case label != nil && label[1] == "": // an item of a list
			key, text, _ := strings.Cut(s.text, "=")
			v.markInLabel(key, text)
		case label != nil:
			v.markInLabel(label[1], s.text)
		case siteSetting().MatchString(s.path), shapingSetting().MatchString(s.path) && !freeSetting().MatchString(s.path):
			v.markShaping(s.text)
		}
	}
}

// markInLabel records the variables in the hosts and ports of a label.
func (v *variables) markInLabel(key, text string) {
	switch {
	case strings.HasSuffix(key, ".port"):
		v.markShaping(text)
	case strings.HasSuffix(key, ".rule"):
		for _, name := range insertedIn(text) {
			text += " " + v.lines[name].Line
		}
		v.markShaping(strings.Join(hostMatcher().FindAllString(text, -1), " "))
	case caddySite().MatchString(key):
		for _, address := range proxy.List(text) {
			host, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(address, "http://"), "https://"), "/")
			v.markShaping(host)
		}
	}
}

// markShaping records the variables of a text, and those from which their lines build them.
func (v *variables) markShaping(text string) {
	for _, name := range insertedIn(text) {
		if !v.shaping[name] {
			v.shaping[name] = true
			v.markShaping(v.lines[name].Line)
		}
	}
}

// isPublic reports whether a variable shapes a spec, and is no credential beyond doubt.
func (v *variables) isPublic(name, text string) bool {
	if !v.shaping[name] || len(secretname.ByForm(text)) > 0 {
		return false
	}
	isNamedAndRandom := secretname.ByName(name, text) && secretname.IsCredential("", text)
	return keyFile().MatchString(text) || !(secretname.IsObvious(name, text) || isNamedAndRandom)
}

// hasOnlyPublic reports whether some texts insert no variables but public ones, and those that name a version.
func (v *variables) hasOnlyPublic(texts []scalar) bool {
	for _, s := range texts {
		for _, name := range insertedIn(s.text) {
			if !v.isPublic(name, v.used[name]) && !secretname.NamesVersion(name) {
				return false
			}
		}
	}
	return true
}
