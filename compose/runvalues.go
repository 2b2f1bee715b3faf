package compose

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
)

// This file gives a one-off command and its dependencies their variables and files. A change of a stored value would restart its users.
// So the command gets secrets of its own, and a new dependency only adds the values that are missing.

func (r *runPlanner) variablesKey() api.Key { return secret.Key(r.project.Namespace, variablesSecret) }

// given returns the value that the files give a variable, as a field's value.
func (r *runPlanner) given(name string) (string, bool) {
	value, isGiven := r.project.Objects[r.variablesKey()][api.Child(secret.Values, name)]
	return value, isGiven
}

func (r *runPlanner) isStored(name string) bool {
	return api.Fields(r.deployed[r.variablesKey()].GetFields()).Has(api.Child(secret.Values, name))
}

// storedValue returns a value of the project's secret, or "".
func (r *runPlanner) storedValue(ctx context.Context, name string) (string, error) {
	if !r.isStored(name) {
		return "", nil
	}
	got, err := r.cluster.Reveal(ctx, &apiv1.RevealRequest{Key: client.KeyTo(r.variablesKey()), Name: name})
	return got.GetValue(), err
}

// generate stores a variable that gets a random value, so that all later users get the same.
func (r *runPlanner) generate(name string) {
	at := api.Child(secret.Generate, name)
	if length, isGenerated := r.project.Objects[r.variablesKey()][at]; isGenerated && !r.isStored(name) {
		r.variables[at] = length
	}
}

// differs reports whether the files give a config or secret other values than the cluster has.
func (r *runPlanner) differs(ctx context.Context, key api.Key) (bool, error) {
	if r.project.Objects[key] == nil { // it is external
		return false, nil
	}
	old, err := revealedSpec(ctx, r.cluster, key)
	return !maps.Equal(config.Entries(old), config.Entries(r.project.Objects[key])), err
}

// refuseSharedFiles fails if a mount would copy new files into a volume under a running service.
func (r *runPlanner) refuseSharedFiles(f api.Fields, mount, remedy string) error {
	key := volume.Key(r.project.Namespace, f.String(mount+".volume"))
	for _, other := range r.deployedWorkloads() {
		if r.keepsMounted(other, key) && !slices.Contains(r.missing, other) {
			const format = "the files for %s have changed, and %s would get them too, since it shares the writable %s; %s"
			return fmt.Errorf(format, f.String(mount+".path"), other, key, remedy)
		}
	}
	return nil
}

// storeValues stores the variables and files of a missing dependency. It fails if the cluster has others under their names.
func (r *runPlanner) storeValues(ctx context.Context, workload api.Key) error {
	f := r.project.Objects[workload]
	for _, use := range pod.SecretUses(workload.Namespace, f) {
		if use.Secret != r.variablesKey() {
			continue
		}
		if err := r.storeVariable(ctx, workload, use.Name); err != nil {
			return err
		}
	}

	for _, path := range f.Paths() {
		mount, key, isSource := r.sourceAt(f, path)
		if !isSource || key == r.variablesKey() {
			continue
		}
		differs, err := r.differs(ctx, key)
		switch {
		case err != nil:
			return err
		case !differs:
			continue
		case r.deployed[key] != nil && (!secret.IsMounted(key) || r.isUsedByOthers(key)):
			return fmt.Errorf("%s needs other files than %s has, and a run changes no stored ones; %s", workload, key, withoutDependencies)
		}
		if err := r.refuseSharedFiles(f, mount, withoutDependencies); err != nil {
			return err
		}
		r.write(key)
	}
	return nil
}

// isUsedByOthers reports whether a deployed workload uses a secret, beside the dependencies that the run writes.
func (r *runPlanner) isUsedByOthers(source api.Key) bool {
	return slices.ContainsFunc(r.deployedWorkloads(), func(key api.Key) bool {
		return !slices.Contains(r.missing, key) && slices.Contains(pod.Sources(key.Namespace, r.deployed[key].GetFields()), source)
	})
}

// sourceAt returns the mount and its secret if a field names one.
func (r *runPlanner) sourceAt(f api.Fields, path string) (mount string, key api.Key, isSource bool) {
	for _, field := range secretFields {
		if api.Match("spec.containers.*.mounts.*"+field, path) {
			return strings.TrimSuffix(path, field), secret.Key(r.project.Namespace, f.String(path)), true
		}
	}
	return "", api.Key{}, false
}

// secretFields are the fields by which a mount names a secret. The files are in a config only if they are deployed so.
var secretFields = []string{".secret", ".credentials"}

func (r *runPlanner) storeVariable(ctx context.Context, workload api.Key, name string) error {
	value, isGiven := r.given(name)
	switch {
	case !isGiven:
		r.generate(name)
	case !r.isStored(name):
		r.variables[api.Child(secret.Values, name)] = value
	case !secret.IsVersioned(name):
		stored, err := r.storedValue(ctx, name)
		if err != nil {
			return err
		}
		if api.Str(stored) != value {
			return fmt.Errorf("%s needs %s, which has changed, and a run changes no stored variable; %s", workload, name, withoutDependencies)
		}
	}
	return nil
}

// addVariables adds the missing values to the project's secret. New dependencies also need the key of the versions there, or the next
// deploy would give their values other names, and restart them.
func (r *runPlanner) addVariables(ctx context.Context) error {
	key := r.variablesKey()
	versions := decodeMap[string](r.project.Objects[key].String(api.Child(secret.Values, secret.Settings)))[versionKey]
	if len(r.missing) > 0 && versions != "" {
		text, err := r.storedValue(ctx, secret.Settings)
		if err != nil {
			return err
		}
		if settings := decodeMap[string](text); settings[versionKey] == "" {
			settings[versionKey] = versions
			r.variables[api.Child(secret.Values, secret.Settings)] = api.Str(encodeMap(settings))
		}
	}
	if len(r.variables) == 0 {
		return nil
	}

	edit := creation(key, r.variables)
	if old := r.deployed[key]; old != nil {
		edit.Kind, edit.Seen = apiv1.EditKind_EDIT_KIND_PATCH, api.Seen(old.GetId(), old.GetRev())
	}
	r.Edits = append(r.Edits, edit)
	return nil
}

// ownSecret adds a secret that only the command gets, and returns its name.
func (r *runPlanner) ownSecret(values api.Fields) string {
	name := nameOf(fmt.Sprintf("%.40s", r.Workload.Name)) + pod.OneOffInfix + strings.ToLower(rand.Text()[:8])
	r.Objects = append(r.Objects, creation(secret.Key(r.project.Namespace, name), values))
	return name
}

// provideMount gives a mount of the command its volume and its files. As in Docker, the command has no anonymous volume of the service.
func (r *runPlanner) provideMount(ctx context.Context, mount, name string) error {
	if r.Spec.Has(api.Child("spec.volumes", name)+".type") && !r.Spec.Has(mount+".volume") {
		maps.DeleteFunc(r.Spec, func(path, _ string) bool { return api.Below(path, mount) })
		return nil
	}
	hasVolume := r.Spec.Has(mount+".volume") && !r.options.NoVolumes
	if hasVolume {
		r.create(&r.Objects, volume.Key(r.project.Namespace, r.Spec.String(mount+".volume")))
	}

	for _, field := range secretFields {
		key := secret.Key(r.project.Namespace, r.Spec.String(mount+field))
		if key == r.variablesKey() {
			continue // see provideVariables
		}
		differs, err := r.differs(ctx, key)
		if err == nil && differs && hasVolume {
			err = r.refuseSharedFiles(r.Spec, mount, "run `peer deploy` first, mount them with :ro, or add --volumes=false")
		}
		if err != nil {
			return err
		}
		if differs {
			r.Spec[mount+field] = api.Str(r.ownSecret(r.project.Objects[key]))
		}
	}
	return nil
}

// provideVariables makes the command's container use a secret of its own for the variables that may differ from the stored ones.
func (r *runPlanner) provideVariables(container string) {
	own, values := "", api.Fields{}
	holderOf := func(name string) string {
		value, isGiven := r.given(name)
		if !isGiven || (secret.IsVersioned(name) && r.isStored(name)) {
			r.generate(name)
			return variablesSecret
		}
		if own == "" {
			own = r.ownSecret(values)
		}
		values[api.Child(secret.Values, name)] = value
		return own
	}

	for _, path := range slices.Sorted(maps.Keys(r.Spec.Sub(container))) {
		path = container + "." + path
		if mount, key, isSource := r.sourceAt(r.Spec, path); isSource && key == r.variablesKey() {
			r.Spec[path] = api.Str(holderOf(r.Spec.String(mount + ".file")))
		}
		r.Spec[path] = reference.ReplaceAllStringFunc(r.Spec[path], func(ref string) string {
			name := referredTo(ref)[0]
			return "${secret/" + holderOf(name) + ":" + name + "}"
		})
	}
}
