package workloads

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// addDockerFlags lets `peer run` take the form --name NAME IMAGE ARGS.
func (f *podFlags) addDockerFlags(flags *pflag.FlagSet) {
	flags.Func("name", "the pod's `NAME`; the image and its arguments then come last, as in Docker", func(name string) error {
		if name == "" {
			return errors.New("the name is empty")
		}
		f.name = name
		flags.SetInterspersed(false)
		return nil
	})
	flags.StringArrayVarP(&f.publish, "publish", "p", nil, "forward a port of the pod's machine, `[127.0.0.1:]HOST:PORT`; may be repeated")
}

// fromDocker takes the image from the arguments of a line with --name. It returns the name and the container's arguments.
func (f *podFlags) fromDocker(args []string, dash int) ([]string, error) {
	if f.note != "" && unicode.IsDigit(rune(f.note[0])) && !strings.Contains(f.note, " ") {
		return nil, errors.New("-m is a note for the history; limit the memory as in --memory 512Mi")
	}
	if f.image != "" && len(args) > 0 && dash != 0 {
		return nil, fmt.Errorf("%q: put -- before the container's arguments", args[0])
	}
	if f.image == "" && len(args) > 0 {
		f.image, args = args[0], args[1:]
	}

	if dash < 0 && len(args) > 0 && strings.HasPrefix(args[0], "-") {
		if args[0] != "--" {
			return nil, fmt.Errorf("%s: put flags before the image, or -- before the container's arguments", args[0])
		}
		args = args[1:]
	}
	return append([]string{f.name}, args...), nil
}

var publishedPort = regexp.MustCompile(`^(127\.0\.0\.1:)?([1-9]\d*):([1-9]\d*)(/tcp|/udp)?$`)

// publish adds the values of -p to the container at a path.
func publish(fields api.Fields, container string, list []string) error {
	var protocols []string
	mappings := map[string]string{} // by the machine's port
	for _, value := range list {
		m := publishedPort.FindStringSubmatch(value)
		if m == nil {
			return fmt.Errorf("-p %s: write the machine's port and the container's, as in 8081:8080 or 127.0.0.1:8081:8080", value)
		}
		isLoopback, outer, inner := m[1] != "", m[2], m[3]

		name, forwarded := "port-"+outer, ".hostPorts"
		if isLoopback {
			forwarded = ".loopbackPorts"
		}
		protocol := outer + cmp.Or(m[4], "/tcp")
		if slices.Contains(protocols, protocol) || cmp.Or(mappings[outer], m[1]+inner) != m[1]+inner {
			return fmt.Errorf("-p %s: the machine's port %s is given twice", value, outer)
		}
		protocols = append(protocols, protocol)
		mappings[outer] = m[1] + inner
		fields[api.Child(container+".ports", name)], fields[api.Child(container+forwarded, name)] = inner, outer
	}

	if slices.ContainsFunc(protocols, func(p string) bool { return strings.HasSuffix(p, "/udp") }) { // TCP is the default
		fields[pod.FieldProtocols] = api.List(protocols...)
	}
	return nil
}

// ownCondition translates kubectl's values of --for. It returns any other value unchanged.
func ownCondition(condition string) string {
	switch strings.TrimSuffix(strings.ToLower(condition), "=true") {
	case "condition=ready", "condition=available":
		return api.TargetReady
	case "condition=complete":
		return "completed"
	case "delete":
		return "deleted"
	}
	return condition
}
