package compose

import (
	"cmp"
	"context"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	imagename "github.com/distribution/reference"

	"starling.dev/starling/api"
)

// Build says how to build an image.
type Build struct {
	// Image is the image's name, and Context a directory or a URL.
	Image, Context string
	// Namespace is that of the project that will run it. Optional.
	Namespace string
	// Dockerfile is the text of the Dockerfile, unless that is a file.
	Dockerfile string
	// Flags are for the build command of docker, podman and buildah.
	Flags []string
	// Secrets holds the variables that the flags name as secrets. The builder needs them in its environment.
	Secrets map[string]string
	// Architecture is the processor that the service asks for, as in amd64, or "" for that of the machines.
	Architecture string
	// Bases holds the builds of other services whose images this one uses, by the name of their additional context.
	Bases map[string]Build
}

func (s *service) build(image, architecture string) {
	in := s.in.Build
	if in == nil {
		return
	}
	s.in.Build = nil // it is left out as a whole, or reported below
	if s.computer.IsPasted() && s.source.Services[s.in.Name].Image == "" {
		s.refuseUnpasted("build", "the image's source")
	}
	if !s.building {
		if !s.takingOver {
			s.omit("build", "`peer deploy` builds the image %s", image)
		}
		s.unbuilt = append(s.unbuilt, image)
		return
	}
	accept(&s.in.PullPolicy, types.PullPolicyBuild, types.PullPolicyNever)
	b := Build{Image: image, Architecture: architecture, Context: take(&in.Context), Dockerfile: take(&in.DockerfileInline)}
	if slices.Equal(in.Platforms, []string{"linux/" + architecture}) {
		in.Platforms = nil
	}
	if strings.HasPrefix(b.Context, "-") {
		s.refuse("build.context", "%s is neither a directory nor a URL", b.Context)
	}
	flag := func(name string, values ...string) {
		for i, value := range values {
			values[i] = s.vars.reveal(value) // no spec gets it
		}
		s.noteBuiltInSecrets(values)
		for _, value := range s.checkPlain("build", values...) {
			if value != "" {
				b.Flags = append(b.Flags, "--"+name+"="+value)
			}
		}
	}
	accept(&in.Dockerfile, "Dockerfile") // the builder's default may be a Containerfile
	if in.Dockerfile != "" && !filepath.IsAbs(in.Dockerfile) && filepath.IsAbs(b.Context) {
		in.Dockerfile = filepath.Join(b.Context, in.Dockerfile)
	}
	flag("file", take(&in.Dockerfile))
	flag("target", take(&in.Target))
	flag("network", take(&in.Network))
	flag("tag", take(&in.Tags)...)
	flag("build-arg", take(&in.Args).ToMapping().Values()...)
	flag("label", types.Mapping(take(&in.Labels)).Values()...)
	b.Bases = s.takeBases(in)
	flag("build-context", take(&in.AdditionalContexts).Values()...)
	flag("add-host", take(&in.ExtraHosts).AsList(":")...)
	for key := range s.items("build.ssh", (*[]types.SSHKey)(&in.SSH)) {
		flag("ssh", strings.TrimSuffix(take(&key.ID)+"="+take(&key.Path), "="))
	}
	for use := range s.items("build.secrets", &in.Secrets) {
		name := take(&use.Source)
		flag("secret", "id="+cmp.Or(take(&use.Target), name)+","+s.buildSecret(&b, name))
	}
	if take(&in.NoCache) {
		flag("no-cache", "true")
	}
	if take(&in.Pull) {
		flag("pull", "true")
	}
	s.rest("build", in)
	if i := slices.IndexFunc(s.builds, func(other Build) bool { return other.Image == image }); i < 0 {
		s.builds = append(s.builds, b)
	} else if !reflect.DeepEqual(s.builds[i], b) {
		s.refuse("build", "another service builds a different image as %s; rename one of them", image)
	}
}

// buildSecret gives a build one of the project's secrets, and returns the part of its flag that says where it is.
func (s *service) buildSecret(b *Build, name string) string {
	d := s.source.Secrets[name]
	if d.File != "" {
		return "src=" + d.File
	}

	value, isSet := s.vars.lookUpResolved(d.Environment, d.Content)
	value = s.vars.reveal(value)
	switch {
	case d.Environment == "":
		s.refuse("build.secrets", "%s is external, and a build can't read the cluster's secrets; give it a file or an environment", name)
	case reference.MatchString(value):
		s.refuse("build.secrets", "the stored value of %s can't be read; set it in .env", d.Environment)
	case !isSet:
		s.note("%s is not set, and so is empty; set it in .env", d.Environment)
	}

	if b.Secrets == nil {
		b.Secrets = map[string]string{}
	}
	b.Secrets[d.Environment] = value
	return "env=" + d.Environment
}

// buildAll builds the images, and makes all containers that name one use the result.
func (p *conversion) buildAll(ctx context.Context, build func(context.Context, Build) (string, error)) error {
	for _, b := range p.builds {
		b.Namespace = p.Namespace
		built, err := build(ctx, b)
		if err != nil {
			return err
		}
		for _, use := range p.usesOf(b.Image) {
			use.fields[use.path] = api.Str(built)
		}
	}
	return nil
}

// keepImages makes containers keep the digests that they were deployed with. The tag may mean a later build that has failed, or that of
// another project. A container without a digest gets that of another one with the same image.
func (p *Project) keepImages(ctx context.Context, c Cluster) error {
	for _, image := range unique(p.unbuilt) {
		var shared string
		var lacking []imageUse
		for _, use := range p.usesOf(image) {
			old, err := get(ctx, c, use.key)
			if err != nil {
				return err
			}

			deployed := api.Fields(old.GetFields()).String(use.path)
			if tag, _, pinned := strings.Cut(deployed, "@"); pinned && sameImage(tag, image) {
				use.fields[use.path], shared = api.Str(deployed), cmp.Or(shared, deployed)
				p.Seen[use.key] = api.Seen(old.GetId(), old.GetRev())
			} else {
				lacking = append(lacking, use)
			}
		}

		for _, use := range lacking {
			use.fields[use.path] = api.Str(cmp.Or(shared, use.fields.String(use.path)))
		}
	}
	return nil
}

// imageUse is the field of an object that names the image of a container.
type imageUse struct {
	key    api.Key
	fields api.Fields
	path   string
}

// usesOf returns the containers that name an image, in the project's objects and in the specs beside them.
func (p *Project) usesOf(image string) (uses []imageUse) {
	var specs []api.Spec
	for _, key := range p.Keys() {
		specs = append(specs, api.Spec{Key: key, Fields: p.Objects[key]})
	}

	for _, s := range append(specs, p.beside...) {
		for _, container := range s.Fields.Keys("spec.containers") {
			path := api.Child("spec.containers", container) + ".image"
			if sameImage(s.Fields.String(path), image) {
				uses = append(uses, imageUse{s.Key, s.Fields, path})
			}
		}
	}
	return uses
}

// sameImage reports whether two names mean one image, as shop and shop:latest do.
func sameImage(a, b string) bool {
	full := func(name string) string {
		if named, err := imagename.ParseDockerRef(name); err == nil {
			return named.String()
		}
		return name
	}
	return a == b || full(a) == full(b)
}

// noteBuiltInSecrets reports the project's credentials in the options of a build.
func (s *service) noteBuiltInSecrets(options []string) {
	text := strings.Join(options, " ")
	for name, value := range s.vars.secrets {
		if len(value) >= minRecognized && strings.Contains(text, value) {
			s.note("%s.build contains the value of %s, which the image may keep in clear text", s.path, name)
		}
	}
}
