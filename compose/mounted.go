package compose

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/secretname"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

// This file stores the files that services mount.

// filesLabel holds a version of the files that a job mounts, so that it runs again when they change.
const filesLabel = "spec.labels.compose-files"

// holder is the object that has the files of a mount.
type holder struct {
	key      api.Key
	isPacked bool
}

// holderOf returns the holder for some files, given the object that they would be in if they were text.
func holderOf(key api.Key, f files) holder {
	if f.needsArchive(key) || (secret.IsMounted(key) && f.single == "") { // a file that leaves a directory then leaves the secret
		return holder{secret.Key(key.Namespace, archiveName(key.Name)), true}
	}
	return holder{key: key}
}

func archiveName(name string) string { return nameOf(name + secret.ArchiveSuffix) }

// holderSpec returns the spec of a holder. A deployed archive of the same files stays, since other bytes would restart the service.
func (s *service) holderSpec(h holder, f files) api.Fields {
	content, group := f.content, "spec.files"
	if h.isPacked {
		name := cmp.Or(f.single, "files")
		archive := config.Entries(s.vars.stored.specOf(h.key))[name]
		if !config.Holds(archive, f.content, f.executable) {
			archive = config.Pack(f.content, f.executable)
		}
		content = map[string]string{name: archive}
	}
	if secret.Is(h.key) {
		group = secret.Values
	}

	spec := api.Fields{}
	for name, text := range content {
		spec[api.Child(group, name)] = api.Str(text)
	}
	return spec
}

// mountFiles stores files, and makes them the source of a mount. key is a secret for credentials, which stay in a rollback, and else
// a config. It returns the key of the object that has them.
func (s *service) mountFiles(at string, key api.Key, origin string, f files) api.Key {
	if f.private || (f.areCredentials(key.Name) && !secret.Is(key) && !s.isDeployed(holderOf(key, f), f)) {
		key = secret.Key(s.Namespace, key.Name)
	}
	content, attributes := fmt.Sprintf("%s%q", s.out[filesLabel], f.content), config.FormatAttributes(f.unusual())
	if len(attributes) > mostFiles {
		f.content[config.AttributesFile] = api.List(attributes...)
	} else if len(attributes) > 0 {
		s.out[at+"attributes"] = api.List(unique(append(attributes, s.out.Strings(at+"attributes")...))...)
	}

	h, version := holderOf(key, f), config.Version
	if !secret.Is(key) && !f.empty() && !s.isDeployed(h, f) {
		h, version = holderOf(secret.Key(s.Namespace, nameOf(secret.MountedPrefix+key.Name)), f), s.vars.version
	}
	if s.job && !secret.Is(key) {
		s.out[filesLabel] = api.Str(version(content))
	}

	spec := s.holderSpec(h, f)
	if h.isPacked && len(spec.String(spec.Paths()[0])) > secret.MaxValue {
		s.refuse("volumes", "%s is larger than %s when compressed; %s", origin, api.FormatBytes(secret.MaxValue/4*3), elsewhere)
	}
	if !f.empty() { // else it is external
		maps.Copy(s.object(h.key, origin), spec)
	}

	s.set(at+strings.ToLower(h.key.Kind), api.Str(h.key.Name))
	s.set(at+"file", api.Str(f.single))
	s.set(at+"unpack", api.Bool(h.isPacked))
	if !h.isPacked {
		s.set(at+"executable", api.List(f.executable...))
	}
	return h.key
}

// areCredentials reports whether each file as a whole is a credential, by its name or its content. source names the mount's source.
func (f files) areCredentials(source string) bool {
	for name, content := range f.content {
		found := secretname.Credentials(path.Base(name), content)
		if f.single != "" {
			found = append(found, secretname.Credentials(source, content)...)
		}
		if !slices.Contains(found, strings.TrimSpace(content)) {
			return false
		}
	}
	return len(f.content) > 0
}

// isDeployed reports whether a holder exists with these files, as 0.4.0 has stored them. They stay there until they change, since another
// source would restart the service.
func (s *service) isDeployed(h holder, f files) bool {
	old := s.vars.stored.specOf(h.key)
	return old != nil && maps.Equal(config.Entries(old), config.Entries(s.holderSpec(h, f)))
}

// revealer is a cluster that reveals the values of secrets.
type revealer interface {
	Reveal(context.Context, *apiv1.RevealRequest) (*apiv1.RevealResponse, error)
}

// revealedSpec returns the spec of a config, or that of a secret with its values. It is nil if there is none, or none that the caller
// may reveal.
func revealedSpec(ctx context.Context, c Cluster, key api.Key) (api.Fields, error) {
	o, err := get(ctx, c, key)
	if o == nil {
		return nil, err
	}
	spec := api.Fields(o.GetFields()).Clone()
	if !secret.Is(key) {
		return spec, nil
	}

	vault, canReveal := c.(revealer)
	if !canReveal {
		return nil, nil
	}
	for _, name := range spec.Keys(secret.Values) {
		got, err := vault.Reveal(ctx, &apiv1.RevealRequest{Key: client.KeyTo(key), Name: name})
		if isWithheld(err) || client.Is(err, api.ValueUnavailable) {
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read the deployed files of %s: %w", key, err)
		}
		spec[api.Child(secret.Values, name)] = api.Str(got.GetValue())
	}
	return spec, nil
}

// filesIn returns the files in the spec of a holder, by name.
func filesIn(key api.Key, spec api.Fields) map[string]string {
	entries := config.Entries(spec)
	if unpacked, _, err := config.Unpack(entries); err == nil && secret.Is(key) {
		return unpacked
	}
	return entries
}
