package volume

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file watches the promise that a declared volume keeps data.

const volumeUnmounted = "VolumeUnmounted"

// unmounted returns the names in a workload's spec.volumes that no container mounts. needs are the workload's volumes.
func unmounted(c lifecycle.Cluster, spec api.Fields, needs []lifecycle.Need) (names []string) {
	for _, name := range fields.PodSpec(spec).Volumes().Keys() {
		mounts := func(container string) bool {
			mount := spec.Sub(api.Join("spec", "containers", container, "mounts", name))
			return len(mount) > 0 && !slices.ContainsFunc([]string{"volume", "machine", "share", "config", "secret", "tmpfs"}, mount.Has)
		}
		isShared := func(n lifecycle.Need) bool {
			byUser := func(user *lifecycle.Object) bool { return mountsByName(user.Fields, n.Key) }
			isThis := n.Fields != nil && strings.HasSuffix(n.Key.Name, "-"+name)
			return isThis && (mountsByName(spec, n.Key) || slices.ContainsFunc(c.Users(n.Key), byUser))
		}
		if !slices.ContainsFunc(fields.PodSpec(spec).Containers().Keys(), mounts) && !slices.ContainsFunc(needs, isShared) {
			names = append(names, name)
		}
	}
	return names
}

// mountsByName reports whether a mount of a spec names a volume in full.
func mountsByName(spec api.Fields, key api.Key) bool {
	return slices.ContainsFunc(spec.Paths(), func(path string) bool {
		return api.Match("spec.containers.*.mounts.*.volume", path) && spec.String(path) == key.Name
	})
}

func describeUnmounted(workload api.Key, name string) string {
	return fmt.Sprintf("%s: no container mounts its volume %s, so that keeps nothing", workload, name)
}

// keepsNothing reports the volumes that a workload declares and does not mount.
func keepsNothing(s *lifecycle.Scene, user lifecycle.Subject) (list []finding.Finding) {
	o := user.Object
	if o.Deleted || fields.PodSpec(o.Fields).Parent().HasObject() {
		return nil
	}

	for _, name := range unmounted(s.Cluster, o.Fields, user.Kind.Needs(o.Key, o.Fields)) {
		list = append(list, finding.Finding{
			Code: volumeUnmounted, Severity: finding.Warning, Figures: map[string]string{"volume": name},
			Sentence: describeUnmounted(o.Key, name),
			Remedy: finding.Run("Add mounts: {"+name+": {path: DIRECTORY}} to a container with %s, or remove the volume. "+
				"First save the container's files with `peer cp`.", "peer edit "+o.Key.String()),
		})
	}
	return list
}

// warnUnmounted warns if an applied spec declares a volume that nothing mounts.
func warnUnmounted(d *lifecycle.Draft, r lifecycle.Edited) (list []string) {
	if !r.Whole {
		return nil
	}
	if Is(r.Key) && r.Before == nil && !fields.VolumeSpec(r.After).HasOwner() && isUnused(d, &lifecycle.Object{Key: r.Key}) {
		return []string{fmt.Sprintf("nothing mounts %s yet; it keeps data once a mount has volume: %s", r.Key, r.Key.Name)}
	}
	if d.Kinds[r.Key.Kind].Needs == nil {
		return nil
	}

	for _, name := range unmounted(d.Cluster, r.After, d.Needs(r.Key, r.After)) {
		list = append(list, fmt.Sprintf("%s; add mounts: {%s: {path: DIRECTORY}}", describeUnmounted(r.Key, name), name))
	}
	return list
}
