package pod

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/lifecycle"
)

// derivedPins is the derived field with the versions of the values that a pod uses.
const derivedPins = "pins"

// data writes the values of configs and secrets to the machine's memory, where containers get them.
func data() lifecycle.Loop {
	reads := []string{"status.machine", derivedPins, "spec.containers.*.env", "spec.containers.*.mounts", "spec.containers.*.onChange"}
	return lifecycle.Loop{
		Name: LoopData,
		Steps: []lifecycle.Step{{
			Name:     "values",
			If:       []string{derivedPins},
			Requires: []string{"admit"},
			Where:    lifecycle.OnMachine,
			Reads:    reads,
			Timeout:  5 * time.Second,
			Decide:   checkValues,
		}, {
			Name:       "data",
			If:         []string{derivedPins},
			Requires:   []string{"values"},
			RequiredBy: []string{"container"},
			Where:      lifecycle.OnMachine,
			Reads:      reads,
			Outputs:    []string{"status.data"},
			Timeout:    time.Minute,
			Retry:      lifecycle.Retry{Base: time.Second, Max: 15 * time.Second},
			Do:         stephost.Do(provide),
			Undo: stephost.Undo(func(_ context.Context, h stephost.Host, in lifecycle.Inputs) error {
				return h.Data().Prune(in.ID, nil)
			}),
			Expect: provided,
		}},
	}
}

// checkValues waits until all values exist that the pod names.
func checkValues(_ lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	pins := in.Fields.Strings(derivedPins)
	for _, container := range in.Fields.Keys("spec.containers") {
		for _, u := range usesOf(in.Fields, container) {
			problem := fmt.Sprintf("has no value %q", u.name)
			if !slices.Contains(pins, u.source) {
				problem = "does not exist"
			} else if u.name == "" || len(u.versions(pins)) > 0 {
				continue
			}
			return nil, &lifecycle.Error{Code: api.ValueMissing, Wait: true, Message: fmt.Sprintf("container %s uses %s, which %s", container, u.key(in.Key.Namespace), problem)}
		}
	}
	return lifecycle.Outputs{}, nil
}

// provided returns two versions for each container: one covers its values at the start, and one the files that are
// replaced while it runs.
func provided(in lifecycle.Inputs) lifecycle.Outputs {
	out, pins := lifecycle.Outputs{}, in.Fields.Strings(derivedPins)
	for _, container := range in.Fields.Keys("spec.containers") {
		uses := usesOf(in.Fields, container)
		fixed, live := fmt.Sprintf("%q", referringEnv(in.Fields, container)), ""
		for _, u := range uses {
			fixed += fmt.Sprintf("%q %q %q", u.source, u.name, u.mount) + in.Fields[u.field(container, "executable")] + in.Fields[u.field(container, "unpack")]
			fixed += in.Fields[u.field(container, "attributes")]
			if versions := fmt.Sprintf("%q", u.versions(pins)); u.live {
				live += versions
			} else {
				fixed += versions
			}
		}
		if at := api.Child("status.data", container); len(uses) > 0 {
			out[at+".fixed"], out[at+".live"] = api.Str(config.Version(fixed)), api.Str(config.Version(live))
		}
	}
	return out
}

// field returns the path of a field of the mount.
func (u use) field(container, name string) string {
	return api.Join("spec", "containers", container, "mounts", u.mount, name)
}

// referringEnv returns the environment variables that contain references.
func referringEnv(f api.Fields, container string) map[string]string {
	env := f.Map(api.Child("spec.containers", container) + ".env")
	maps.DeleteFunc(env, func(_, value string) bool { return len(references(value)) == 0 })
	return env
}

// dataID names a container's data on the machine, given the pod's status.
func dataID(podID string, status api.Fields, container string) host.DataID {
	return host.DataID{PodID: podID, Container: container, Version: status.String(api.Child("status.data", container) + ".fixed")}
}

func provide(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	out := provided(in)
	for _, container := range out.Keys("status.data") {
		if err := provideOne(ctx, h, in, container, out); err != nil {
			// Running containers keep their data, and stay in their services.
			return nil, &lifecycle.Error{Code: api.CodeOf(err), Message: err.Error(), Outputs: in.Previous}
		}
	}
	return out, nil
}

func provideOne(ctx context.Context, h stephost.Host, in lifecycle.Inputs, container string, out lifecycle.Outputs) error {
	if !h.Has(stephost.Data) {
		return nil
	}

	uses, pins := usesOf(in.Fields, container), in.Fields.Strings(derivedPins)
	values, content := map[use]map[string]string{}, host.Content{Env: referringEnv(in.Fields, container), Mounts: map[string]map[string]string{}}
	for _, u := range uses {
		var err error
		if values[u], err = h.Values(ctx, u.key(in.Key.Namespace), u.versions(pins)); err != nil {
			return err
		}
		if u.mount == "" {
			continue
		}
		if err := addFiles(&content, in.Fields, container, u, values[u]); err != nil {
			return api.Errorf(api.StepFailed, "%s: %v", u.source, err)
		}
	}
	for variable, text := range content.Env {
		content.Env[variable] = expand(text, func(u use) string { return values[u][u.name] })
	}
	id, live, how := dataID(in.ID, out, container), api.Child("status.data", container)+".live", onChange(in.Fields, container)
	if err := h.Data().Write(id, content); err != nil {
		return err
	}
	if signals[how] && id == dataID(in.ID, in.Previous, container) && out[live] != in.Previous[live] {
		return h.Signal(ctx, in.ID, container, how)
	}
	return nil
}

// addData adds the mounts and the environment of the step data to the containers. It returns the data that they use.
func addData(h stephost.Host, in lifecycle.Inputs, specs []host.ContainerSpec) (used []host.DataID) {
	if !h.Has(stephost.Data) {
		return nil
	}

	for i := range specs {
		c := &specs[i]
		id := dataID(in.ID, in.Fields, c.Name)
		if id.Version == "" {
			continue
		}
		for _, u := range usesOf(in.Fields, c.Name) {
			used = append(used, id)
			if u.mount == "" {
				c.EnvFile = h.Data().EnvFile(id)
				continue
			}
			target := in.Fields.String(api.Join("spec", "containers", c.Name, "mounts", u.mount, "path"))
			if n := slices.IndexFunc(c.Mounts, func(m host.Mount) bool { return m.Target == target }); n >= 0 { // a volume
				c.Mounts[n].Files, c.Mounts[n].File = h.Data().MountDir(id, u.mount), u.name
				continue
			}
			source := path.Join(h.Data().MountDir(id, u.mount), path.Clean("/"+u.name))
			c.Mounts = append(c.Mounts, host.Mount{Source: source, Target: target, ReadOnly: true})
		}
		sortMounts(c.Mounts)
	}
	return used
}
