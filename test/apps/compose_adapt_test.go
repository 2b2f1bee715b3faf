//go:build apps

package apps

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/format"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"starling.dev/starling/test/dockertest"
)

// This file makes a project fit to run here: the witness stands in for all its programs, and it touches nothing of the machine.

type object = map[string]any

// removedKeys lists the keys of a service that lead out of its container, or to a registry.
var removedKeys = strings.Fields(`build pull_policy platform devices gpus runtime privileged pid ipc uts cgroup userns_mode use_api_socket
	device_cgroup_rules`)

// adapt changes code/compose.yaml below a root. Paths of the machine then lead to root/machine, by the variable ROOT.
func adapt(t *testing.T, root string) {
	file := filepath.Join(root, "code/compose.yaml")
	text := contentOf(t, file)
	var project object
	if err := yaml.Unmarshal([]byte(text), &project); err != nil {
		t.Skip("unjudged: ", err)
	}
	variables, _ := dotenv.GetEnvFromFile(nil, []string{filepath.Join(root, "code/.env")})
	givePasswords(t, root, text, variables)

	for _, section := range []string{"networks", "volumes"} {
		for _, entry := range objectAt(project, section) {
			if settings, ok := entry.(object); ok {
				delete(settings, "external")
				delete(settings, "driver_opts")
			}
		}
	}
	for name, entry := range objectAt(project, "services") {
		service := maps.Clone(entry.(object))
		isolate(t, root, service, variables)
		standIn(name, service)
		objectAt(project, "services")[name] = service
	}

	out, err := yaml.Marshal(project)
	check(t, err)
	check(t, os.WriteFile(file, out, 0o644))
}

func objectAt(o object, key string) object {
	inner, _ := o[key].(object)
	return inner
}

func listAt(o object, key string) []any {
	list, _ := o[key].([]any)
	return list
}

var password = regexp.MustCompile(`(?i)\$\{?(\w*(?:pass|password|passwd|secret|key|key_base))(?:\}|[^\w:?-])`)

// givePasswords sets the passwords that Starling would generate.
func givePasswords(t *testing.T, root, text string, variables map[string]string) {
	file := filepath.Join(root, "code/.env")
	lines, _ := os.ReadFile(file)
	for _, m := range password.FindAllStringSubmatch(text+string(lines), -1) {
		if _, isSet := variables[m[1]]; !isSet {
			lines = append([]byte(m[1]+"=given-password\n"), lines...)
		}
	}
	check(t, os.WriteFile(file, lines, 0o644))
}

// isolate removes the sockets, devices and namespaces of the machine, and redirects its paths.
func isolate(t *testing.T, root string, service object, variables types.Mapping) {
	for _, key := range removedKeys {
		delete(service, key)
	}
	if mode, _ := service["network_mode"].(string); mode == "host" {
		delete(service, "network_mode")
	}
	delete(objectAt(objectAt(objectAt(service, "deploy"), "resources"), "reservations"), "devices")

	volumes := []any{"${ROOT}/journal:/journal"}
	for _, entry := range listAt(service, "volumes") {
		long, isLong := entry.(object)
		text := fmt.Sprint(entry)
		if isLong {
			text = fmt.Sprint(long["source"], ":/target")
		}
		text, _ = template.SubstituteWithOptions(text, variables.Resolve, template.WithoutLogging)
		v, _ := format.ParseVolume(text)

		const machine = "${ROOT}/machine/"
		switch {
		case strings.HasSuffix(v.Source, ".sock") || strings.HasPrefix(v.Source, "/dev"):
			continue
		case !filepath.IsAbs(v.Source) && filepath.IsLocal(filepath.Join("code", v.Source)) && !strings.HasPrefix(v.Source, "~"):
			volumes = append(volumes, entry)
			continue
		}

		redirected := strings.ReplaceAll(v.Source, "..", "up")
		check(t, os.MkdirAll(filepath.Join(root, "machine", redirected), 0o755))
		if isLong {
			long = maps.Clone(long)
			long["source"] = machine + redirected
			volumes = append(volumes, long)
		} else {
			volumes = append(volumes, machine+redirected+strings.TrimPrefix(text, v.Source))
		}
	}
	service["volumes"] = volumes
}

// standIn makes the witness the service's image, and puts it before each of its commands.
func standIn(name string, service object) {
	service["image"] = dockertest.WitnessImage
	if list, isList := service["environment"].([]any); isList {
		service["environment"] = append([]any{"WITNESS=" + name}, list...)
	} else {
		environment := object{"WITNESS": name}
		maps.Copy(environment, objectAt(service, "environment"))
		service["environment"] = environment
	}

	switch entrypoint := fmt.Sprint(service["entrypoint"]); {
	case entrypoint == "" || entrypoint == "[]":
		service["command"] = prefixed(service["command"], "witness")
	case service["entrypoint"] != nil:
		service["entrypoint"] = prefixed(service["entrypoint"], "witness")
	}

	for _, moment := range []string{"pre_start", "post_start", "pre_stop"} {
		var hooks []any
		for i, entry := range listAt(service, moment) {
			hook := maps.Clone(entry.(object))
			hook["command"] = prefixed(hook["command"], "witness", fmt.Sprint("hook:", moment, "-", i+1))
			hooks = append(hooks, hook)
		}
		if hooks != nil {
			service[moment] = hooks
		}
	}

	if health := maps.Clone(objectAt(service, "healthcheck")); health != nil {
		health["test"] = probeOf(health["test"])
		health["interval"], health["timeout"], health["retries"] = "1s", "30s", 60
		delete(health, "start_interval")
		service["healthcheck"] = health
	}
}

// prefixed puts words before a command, which is a line, a list or nil.
func prefixed(command any, words ...any) any {
	if line, isLine := command.(string); isLine {
		return strings.TrimSuffix(fmt.Sprintln(words...), "\n") + " " + line
	}
	list, _ := command.([]any)
	return append(words, list...)
}

// probeOf marks the test of a health check as the witness's probe.
func probeOf(test any) any {
	list, _ := test.([]any)
	switch {
	case len(list) == 0:
		return prefixed(fmt.Sprint(test), "hook:probe")
	case list[0] == "CMD":
		return prefixed(list[1:], "CMD", "witness", "hook:probe")
	case list[0] == "CMD-SHELL" && len(list) > 1:
		return prefixed(list[2:], "CMD-SHELL", prefixed(list[1], "hook:probe"))
	}
	return test
}
