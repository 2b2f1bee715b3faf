package pod

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// dataReads are the fields that the steps values and data read.
type dataReads struct {
	// Spec has only the containers' env, mounts and onChange, and oneOff.
	Spec    fields.PodSpec
	Machine string `path:"status.machine"`
	pinnedValues
	referringWords
}

// containers returns the containers that may use a value. Spec lacks those that have only words.
func (r dataReads) containers() []string {
	names := slices.AppendSeq(r.Spec.Containers().Keys(), maps.Keys(r.Words))
	slices.Sort(names)
	return slices.Compact(names)
}

// dataOutputs are the outputs of the step data.
type dataOutputs struct {
	// Versions has the containers that use a config or secret.
	Versions map[string]dataVersions `path:"status.data"`
}

// dataVersions identify the values of a container.
type dataVersions struct {
	// Fixed covers the values that it starts with, so a change restarts it. Live covers the files that are replaced while it runs.
	Fixed string `path:"fixed"`
	Live  string `path:"live"`
}

// data writes the values of configs and secrets to the machine's memory, where containers get them.
func data() lifecycle.Loop {
	reads := codec.Paths[dataReads]("spec.containers.*.env", "spec.containers.*.mounts", "spec.containers.*.onChange", FieldOneOff)
	return lifecycle.Loop{
		Name: LoopData,
		Steps: []lifecycle.Step{{
			Name:     "values",
			If:       codec.Paths[pinnedValues](),
			Requires: []string{"admit"},
			Where:    lifecycle.OnMachine,
			Reads:    reads,
			Timeout:  5 * time.Second,
			Decide:   checkValues,
		}, {
			Name:       "data",
			If:         codec.Paths[pinnedValues](),
			Requires:   []string{"values"},
			RequiredBy: []string{"container"},
			Where:      lifecycle.OnMachine,
			Reads:      reads,
			Outputs:    codec.Paths[dataOutputs](),
			Timeout:    time.Minute,
			Retry:      lifecycle.Retry{Base: time.Second, Max: 15 * time.Second},
			Do:         host.Do(provide),
			Undo: host.Undo(func(_ context.Context, h host.Host, in lifecycle.Inputs) error {
				return h.Data().Prune(in.ID, nil)
			}),
			Expect: func(in lifecycle.Inputs) lifecycle.Outputs {
				return codec.Encode(provided(codec.Decode[dataReads](in.Fields)))
			},
		}},
	}
}

// checkValues waits until all values exist that the pod names.
func checkValues(_ lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[dataReads](in.Fields)
	pins := r.Pins.Strings()
	for _, container := range r.containers() {
		for _, u := range usesWith(r.Spec.Containers().Get(container), r.Words[container]) {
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

// provided returns the versions of the containers' values. They hash the JSON text of some fields, and must never change: an upgrade
// would restart the containers.
func provided(r dataReads) (out dataOutputs) {
	pins := r.Pins.Strings()
	for _, container := range r.containers() {
		c := r.Spec.Containers().Get(container)
		uses := usesWith(c, r.Words[container])
		if len(uses) == 0 {
			continue
		}

		fixed, live := fmt.Sprintf("%q", referringEnv(c)), ""
		if words := r.Words[container]; len(words) > 0 {
			fixed += fmt.Sprintf("%q", words)
		}
		for _, u := range uses {
			at := mountPath(container, u.mount)
			fixed += fmt.Sprintf("%q %q %q", u.source, u.name, u.mount)
			fixed += r.Spec[at+".executable"] + r.Spec[at+".unpack"] + r.Spec[at+".attributes"]
			if versions := fmt.Sprintf("%q", u.versions(pins)); u.live {
				live += versions
			} else {
				fixed += versions
			}
		}
		put(&out.Versions, container, dataVersions{Fixed: config.Version(fixed), Live: config.Version(live)})
	}
	return out
}

// needsSignal reports whether a container has to be told of new values: it keeps running, its files have changed, and its onChange
// is a signal.
func needsSignal(onChange string, last, next dataVersions) bool {
	return signals[onChange] && next.Fixed == last.Fixed && next.Live != last.Live
}

// referringEnv returns the environment variables that contain references.
func referringEnv(c containerView) map[string]string {
	env := maps.Collect(c.Env().All())
	maps.DeleteFunc(env, func(_, value string) bool { return len(references(value)) == 0 })
	return env
}

func provide(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r, last := codec.Decode[dataReads](in.Fields), codec.Decode[dataOutputs](in.Previous)
	if r.Spec.HasOneOff() && len(last.Versions) > 0 { // other values would restart the container, and so end its command
		return in.Previous, nil
	}

	out := provided(r)

	for _, container := range slices.Sorted(maps.Keys(out.Versions)) {
		c, next := r.Spec.Containers().Get(container), out.Versions[container]
		content, err := contentOf(ctx, h, in.Key.Namespace, c, r.Words[container], r.Pins.Strings())
		if err == nil {
			err = h.Data().Write(host.DataID{PodID: in.ID, Container: container, Version: next.Fixed}, content)
		}
		if err == nil && needsSignal(onChange(c), last.Versions[container], next) {
			err = h.Signal(ctx, in.ID, container, onChange(c))
		}
		if err != nil { // running containers keep their data, and stay in their services
			return nil, &lifecycle.Error{Code: api.CodeOf(err), Message: err.Error(), Outputs: in.Previous}
		}
	}
	return codec.Encode(out), nil
}

// contentOf fetches the pinned values of a container, and returns its variables, words and files.
func contentOf(ctx context.Context, h host.Host, namespace string, c containerView, words, pins []string) (host.Content, error) {
	content := host.Content{Env: referringEnv(c), Words: map[string]string{}, Mounts: map[string]map[string]string{}}
	values := map[use]map[string]string{}
	for _, u := range usesWith(c, words) {
		var err error
		if values[u], err = h.Values(ctx, u.key(namespace), u.versions(pins)); err != nil {
			return content, err
		}
		if u.mount == "" {
			continue
		}
		if err := addFiles(&content, c.Mounts().Get(u.mount), u, values[u]); err != nil {
			return content, api.Errorf(api.StepFailed, "%s: %v", u.source, err)
		}
	}

	valueOf := func(u use) string { return values[u][u.name] }
	for variable, text := range content.Env {
		content.Env[variable] = expand(text, valueOf)
	}
	for _, word := range words {
		content.Words[word] = expand(word, valueOf)
	}
	return content, nil
}

// addData adds the mounts and the environment of the step data to the containers. It returns the data that they use.
func addData(h host.Host, podID string, r containerReads, specs []host.ContainerSpec) (used []host.DataID) {

	for i := range specs {
		c := &specs[i]
		id := host.DataID{PodID: podID, Container: c.Name, Version: r.Data[c.Name]}
		if id.Version == "" {
			continue
		}

		declared := r.Spec.Containers().Get(c.Name)
		for _, u := range usesWith(declared, r.Words[c.Name]) {
			used = append(used, id)
			if u.mount == "" {
				c.EnvFile = h.Data().EnvFile(id)
				continue
			}
			target := declared.Mounts().Get(u.mount).Path()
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
