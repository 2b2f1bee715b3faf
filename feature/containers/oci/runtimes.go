package oci

import (
	"maps"
	"os/exec"
	"slices"
	"strings"

	runcoptions "github.com/containerd/containerd/api/types/runc/options"
	"github.com/containerd/containerd/v2/defaults"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/imagestore"
)

// ociRuntime is an OCI runtime that a pod may request.
type ociRuntime struct {
	shim string // containerd's name for the shim
	// program must be in the machine's PATH. It is the runtime that runc's shim calls, or
	// the runtime's own shim.
	program string
}

// ociRuntimes holds the runtimes that the API accepts in spec.runtime. A name is never used
// as a path, because the program runs as root and a pod could have written the file.
var ociRuntimes = map[string]ociRuntime{
	"runc":  {defaults.DefaultRuntime, "runc"},
	"crun":  {defaults.DefaultRuntime, "crun"},
	"youki": {defaults.DefaultRuntime, "youki"},
	"runsc": {"io.containerd.runsc.v1", "containerd-shim-runsc-v1"},
	"kata":  {"io.containerd.kata.v2", "containerd-shim-kata-v2"},
}

// Runtimes returns the names of the OCI runtimes that this machine has, sorted.
func Runtimes() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(ociRuntimes)) {
		if _, err := exec.LookPath(ociRuntimes[name].program); err == nil {
			names = append(names, name)
		}
	}
	return names
}

// runtimeFor returns containerd's shim for an OCI runtime. It also returns the shim's
// options if that is runc's shim, else nil. An empty name selects the default.
func runtimeFor(name string) (shim string, options *runcoptions.Options, err error) {
	if name == "" {
		return defaults.DefaultRuntime, &runcoptions.Options{}, nil
	}
	r := ociRuntimes[name]
	path, err := exec.LookPath(r.program)
	if err != nil {
		return "", nil, imagestore.NewFault(api.RuntimeUnavailable, err,
			"this machine has no OCI runtime %q; it has %s", name, strings.Join(Runtimes(), ", "))
	}
	if r.shim != defaults.DefaultRuntime {
		return r.shim, nil, nil
	}
	return r.shim, &runcoptions.Options{BinaryName: path}, nil
}
