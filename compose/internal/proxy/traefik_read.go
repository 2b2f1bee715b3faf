package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

var (
	traefikFlag  = lazy.Regexp(`(?i)(^|\s)--(providers\.(docker|swarm)|entrypoints\.)`)
	traefikMount = lazy.Regexp(`^/etc/traefik$|^(/etc/traefik)?/traefik\.(toml|ya?ml)$`)
	settingsFile = lazy.Regexp(`(?i)\.(toml|ya?ml)$`)
	// templateVariable matches the one action of a template that is understood.
	templateVariable = lazy.Regexp("\\{\\{\\s*env\\s+[\"`](\\w+)[\"`]\\s*\\}\\}")
)

// IsTraefik reports whether a container runs Traefik.
func (c Container) IsTraefik() bool {
	if c.imageName() == "traefik" || slices.ContainsFunc(c.words(), traefikFlag().MatchString) {
		return true
	}

	// Other services may share its files and its env_file.
	hasSettings := len(c.traefikVariables().Below("providers")) > 0 ||
		slices.ContainsFunc(c.mounts(), func(m mount) bool { return traefikMount().MatchString(m.target) })
	isNamed := strings.Contains(c.Service.Name+" "+c.imageName(), "traefik")
	listens := len(c.Service.Ports) > 0 || c.Service.NetworkMode == "host"
	return c.Service.Name == "traefik" || (listens && (hasSettings || (isNamed && c.hasDockerSocket())))
}

// ReadTraefik reads the settings of a container that runs Traefik.
func ReadTraefik(c Container) *Traefik {
	t := &Traefik{container: c}
	t.static, t.unreadable = c.staticSettings()
	if t.unreadable == nil {
		t.Files, t.unreadable = c.dynamicSettings(t.static)
	}
	return t
}

// staticSettings returns the first of Traefik's sources that exists: a file, flags, variables. Traefik ignores the others.
func (c Container) staticSettings() (Settings, error) {
	if c.Unreadable != nil {
		return nil, c.Unreadable
	}
	if c.runsScript("traefik") {
		return nil, fmt.Errorf("%s starts it", c.words()[0])
	}

	flags := parseFlags(c.words())
	if name := flags["configfile"]; name != "" {
		return c.staticFile(name)
	}
	for _, dir := range []string{"/etc/traefik", c.variable("XDG_CONFIG_HOME") + "/", cmp.Or(c.variable("HOME"), "/root") + "/.config", "."} {
		for _, name := range []string{"traefik.toml", "traefik.yaml", "traefik.yml"} {
			if settings, err := c.staticFile(path.Join(dir, name)); !errors.Is(err, errNotMounted) {
				return settings, err
			}
		}
	}

	settings := flags
	if len(flags) == 0 {
		settings = c.traefikVariables()
	}
	if c.Service.Build != nil || (len(settings) == 0 && len(c.Service.Ports) > 0) {
		return nil, errors.New("they may be in its image")
	}
	return settings, nil
}

func (c Container) staticFile(name string) (Settings, error) {
	text, err := c.readFile(name)
	if err != nil {
		return nil, err
	}

	settings, err := parseFile(name, text)
	if err == nil && len(settings) == 0 {
		return nil, fmt.Errorf("%s is empty", name)
	}
	return settings.LowerCase(), err
}

func (c Container) traefikVariables() Settings {
	all := Settings{}
	for name, value := range c.Service.Environment.ToMapping() {
		all[strings.ReplaceAll(name, "_", ".")] = value
	}
	return all.LowerCase().Below("traefik")
}

// dynamicSettings returns the value of [Traefik.Files].
func (c Container) dynamicSettings(static Settings) (all Settings, err error) {
	for _, name := range static.Names("providers") {
		known := slices.Contains([]string{"docker", "swarm", "file", "providersthrottleduration", "precedence"}, name)
		if !known && static.Enabled("providers."+name) {
			return nil, fmt.Errorf("some come from the provider %s", name)
		}
	}

	var names []string
	if dir := static["providers.file.directory"]; dir != "" {
		names, err = c.filesBelow(dir)
		if err != nil {
			return nil, err
		}
		names = slices.DeleteFunc(names, func(name string) bool { return !settingsFile().MatchString(name) })
	} else if name := static["providers.file.filename"]; name != "" {
		names = []string{name}
	}

	all = Settings{}
	definedIn := map[string]string{}
	for _, name := range names {
		labels, err := c.dynamicFile(name)
		if err != nil {
			return nil, err
		}
		for _, section := range []string{"http.middlewares", "http.routers"} {
			for _, object := range labels.Names("traefik." + section) {
				key := section + "." + object
				if all.Enabled("traefik." + key) {
					return nil, duplicateError{strings.TrimSuffix(key, "@file"), definedIn[key], name}
				}
				definedIn[key] = name
			}
		}
		maps.Copy(all, labels)
	}
	return all, nil
}

// duplicateError says that two files of the file provider define a router or a middleware.
type duplicateError struct{ object, first, second string }

func (e duplicateError) Error() string {
	return fmt.Sprintf("both %s and %s define %s", e.first, e.second, e.object)
}

// dynamicFile returns a file of Traefik's file provider as labels.
func (c Container) dynamicFile(name string) (Settings, error) {
	text, err := c.readFile(name)
	if err != nil {
		return nil, err
	}
	text = templateVariable().ReplaceAllStringFunc(text, func(action string) string {
		return c.variable(templateVariable().FindStringSubmatch(action)[1])
	})
	if strings.Contains(text, "{{") {
		return nil, fmt.Errorf("%s is a template", name)
	}

	settings, err := parseFile(name, text)
	labels := Settings{}
	for key, value := range settings {
		parts := strings.Split(key, ".") // as in http.routers.NAME.rule
		if len(parts) < 3 {
			continue
		}

		parts[2] += "@file"
		if strings.EqualFold(parts[len(parts)-1], "middlewares") {
			value = inFiles(value)
		}
		labels["traefik."+strings.Join(parts, ".")] = value
	}
	return Fold(labels), err
}

// inFiles adds the file provider to the names in a list that have none.
func inFiles(list string) string {
	names := List(list)
	for i, name := range names {
		if !strings.Contains(name, "@") {
			names[i] += "@file"
		}
	}
	return strings.Join(names, ",")
}
