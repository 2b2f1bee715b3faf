//go:build apps

package apps

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.yaml.in/yaml/v4"
)

// choices is the content of testdata/compose-choices.yaml.
type choices struct {
	// Files has the project's other files, and Project its sections beside the services.
	Files map[string]struct {
		Mode    fs.FileMode
		Owner   int
		Content string
	}
	Project object
	// Keys has the values from which a service gets some.
	Keys map[string][]any
}

// writeRandom writes the project of a seed below a root.
func writeRandom(t *testing.T, root string, seed uint64) {
	var c choices
	check(t, yaml.Unmarshal([]byte(contentOf(t, "testdata/compose-choices.yaml")), &c))
	for name, f := range c.Files {
		path := filepath.Join(root, "code", name)
		check(t, os.MkdirAll(filepath.Dir(path), 0o755))
		check(t, os.WriteFile(path, []byte(f.Content), f.Mode))
		check(t, os.Chmod(path, f.Mode))
		check(t, os.Chown(path, f.Owner, f.Owner))
	}

	r := rand.New(rand.NewPCG(seed, 0))
	services := object{}
	for n := range 2 + r.IntN(2) {
		service := object{}
		for _, key := range slices.Sorted(maps.Keys(c.Keys)) {
			if r.IntN(3) == 0 {
				service[key] = c.Keys[key][r.IntN(len(c.Keys[key]))]
			}
		}
		if host, isSet := service["hostname"]; isSet {
			service["hostname"] = fmt.Sprint("of-", n, "-", host)
		}
		if service["pre_start"] != nil { // the specification lets a hook inherit these, but Docker Compose 5.5 does not yet
			for _, key := range []string{"user", "group_add", "entrypoint", "working_dir", "cap_add", "cap_drop", "security_opt"} {
				delete(service, key)
			}
		}
		if n > 0 && r.IntN(4) > 0 {
			dependOn(r, service, fmt.Sprint("s", n-1), services)
		}
		services[fmt.Sprint("s", n)] = service
	}

	c.Project["services"] = services
	text, err := yaml.Marshal(c.Project)
	check(t, err)
	check(t, os.WriteFile(filepath.Join(root, "code/compose.yaml"), text, 0o644))
}

// dependOn makes a service depend on another, which it changes so that the condition can hold.
func dependOn(r *rand.Rand, service object, name string, services object) {
	other := objectAt(services, name)
	condition := []string{"service_started", "service_healthy", "service_completed_successfully"}[r.IntN(3)]
	service["depends_on"] = object{name: object{"condition": condition}}

	switch condition {
	case "service_healthy":
		other["healthcheck"] = object{"test": "check ${WORD}"}
	case "service_completed_successfully":
		for _, key := range []string{"restart", "healthcheck", "post_start", "pre_stop"} {
			delete(other, key)
		}
	}
}
