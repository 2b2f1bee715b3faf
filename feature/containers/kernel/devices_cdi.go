package kernel

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	specs "github.com/opencontainers/runtime-spec/specs-go"
	"tags.cncf.io/container-device-interface/pkg/cdi"

	"starling.dev/starling/sched/device"
)

// CDIDirs returns the directories with the CDI files of a peer: the standard ones, and one in its data directory, by which the
// machines of a lab can differ. Later ones take precedence.
func CDIDirs(data string) []string {
	return []string{cdi.DefaultStaticDir, cdi.DefaultDynamicDir, filepath.Join(data, "cdi")}
}

// read returns the devices of all valid files, and the errors of the others.
func read(dirs []string) (cache *cdi.Cache, invalid error) {
	cache, _ = cdi.NewCache(cdi.WithAutoRefresh(false), cdi.WithSpecDirs(dirs...)) // it never fails
	byFile := cache.GetErrors()
	for _, file := range slices.Sorted(maps.Keys(byFile)) {
		invalid = errors.Join(invalid, errors.Join(byFile[file]...))
	}
	return cache, invalid
}

// CDI returns the sorted names of the devices in the valid CDI files of some directories, and the errors of the other files.
func CDI(dirs []string) (names []string, invalid error) {
	cache, invalid := read(dirs)
	names = cache.ListDevices()
	if n := reportable(names); n < len(names) {
		return names[:n], errors.Join(invalid, fmt.Errorf("there are too many devices to report those from %s on", names[n]))
	}
	return names, invalid
}

// InjectDevices adds the requested devices to the spec of a container, with their mounts, variables, groups and hooks.
func InjectDevices(s *specs.Spec, dirs, requests []string) error {
	cache, invalid := read(dirs)
	names, err := device.Resolve(requests, cache.ListDevices())
	if err != nil {
		return errors.Join(fmt.Errorf("its machine %w", err), invalid)
	}

	if _, err := cache.InjectDevices(s, names...); err != nil {
		return fmt.Errorf("%w; load the device's driver, or generate its CDI file again", err)
	}
	return nil
}
