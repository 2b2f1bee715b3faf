package update

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
)

func imagePath(container string) string { return api.Child("spec.containers", container) + ".image" }

// Tag returns the image of a container as people wrote it, or "" if that has a digest.
func Tag(spec api.Fields, container string) string {
	image := spec.String(imagePath(container))
	if strings.Contains(image, "@") {
		return ""
	}
	return image
}

// IsInRegistry reports whether a registry may have a tag. Those below localhost/ are only loaded.
func IsInRegistry(tag string) bool { return tag != "" && !strings.HasPrefix(tag, "localhost/") }

// Follows reports whether the schedule of a spec applies to a container.
func Follows(spec api.Fields, container string) bool {
	follows := func(name string) bool { return !slices.Contains(spec.Strings(FieldExcept), name) }
	programs := Programs(spec, container)
	return IsInRegistry(Tag(spec, container)) && follows(container) && (len(programs) == 0 || slices.ContainsFunc(programs, follows))
}

// Programs returns the containers with which an init container is updated, so that a migration fits its program: the others with its tag.
// If app is one of those, it is the only one, since the rest may be other services of Compose. Any other container has none.
func Programs(spec api.Fields, container string) (names []string) {
	isInit := func(name string) bool {
		return spec.String(api.Child("spec.containers", name)+".role") == host.RoleInit
	}
	if !isInit(container) {
		return nil
	}

	for _, name := range spec.Keys("spec.containers") {
		if !isInit(name) && Tag(spec, name) == Tag(spec, container) {
			names = append(names, name)
		}
	}
	if slices.Contains(names, "app") {
		return []string{"app"}
	}
	return names
}

// IsBuildOf reports whether IMAGE@DIGEST belongs to a tag.
func IsBuildOf(tag, image string) bool { return tag != "" && strings.HasPrefix(image, tag+"@") }

// Resolve turns the spec of a workload into that of its pods, in place: the updated images replace their tags.
func Resolve(spec api.Fields) {
	for _, container := range spec.Keys(Images) {
		path := api.Child(Images, container)
		if IsBuildOf(Tag(spec, container), spec.String(path)) {
			spec[imagePath(container)] = spec[path]
		}
		delete(spec, path)
	}
}

// Carry returns the fields of an apply with the updater's fields as they are now, so that neither a file nor an old export undoes
// an update. A container with another image, or with a new refresh, loses its update.
func Carry(current, applied api.Fields) api.Fields {
	applied = applied.Clone()
	maps.DeleteFunc(applied, func(path, _ string) bool { return api.Below(path, Images) || api.Below(path, State) })

	for _, container := range current.Keys(Images) {
		path, refresh := api.Child(Images, container), api.Child("spec.containers", container)+".refresh"
		refreshed := applied.String(refresh) != "" && applied[refresh] != current[refresh]
		if !refreshed && IsBuildOf(Tag(applied, container), current.String(path)) {
			applied[path] = current[path]
		}
	}
	return applied
}

// KeepOriginal completes an earlier spec of a job, in place. A container that had no update then gets the image that its tag meant,
// since a job that had not run by then knows no digest, and would run the newer program.
func KeepOriginal(current, earlier api.Fields) {
	for _, container := range current.Keys(Original) {
		original, path := api.Child(Original, container), api.Child(Images, container)
		if !earlier.Has(path) && IsBuildOf(Tag(earlier, container), current.String(original)) {
			earlier[path] = current[original]
		}
	}
}

// Check reports the updated images that lack a digest.
func Check(f api.Fields, add api.Report) {
	for _, container := range f.Keys(Images) {
		if path := api.Child(Images, container); !strings.Contains(f.String(path), "@sha") {
			add(path, "updates write this field; leave it out")
		}
	}
}
