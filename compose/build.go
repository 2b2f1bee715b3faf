package compose

import (
	"cmp"
	"context"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/computer"
)

// Build says how to build an image.
type Build struct {
	// Image is the image's name, and Context a directory or a URL.
	Image, Context string
	// Dockerfile is the text of the Dockerfile, unless that is a file.
	Dockerfile string
	// Flags are for the build command of docker, podman and buildah.
	Flags []string
}

// Find returns the files that Compose reads in a directory by default.
func Find(dir string) (files []string) {
	for _, names := range [][]string{cli.DefaultFileNames, cli.DefaultOverrideFileNames} {
		i := slices.IndexFunc(names, func(name string) bool {
			_, err := computer.Local().Stat(filepath.Join(dir, name))
			return err == nil
		})
		if i < 0 {
			break
		}
		files = append(files, filepath.Join(dir, names[i]))
	}
	return files
}

func (s *service) build(image string) {
	in := take(&s.in.Build)
	if in == nil {
		return
	}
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
	b := Build{Image: image, Context: take(&in.Context), Dockerfile: take(&in.DockerfileInline)}
	if strings.HasPrefix(b.Context, "-") {
		s.refuse("build.context", "%s is neither a directory nor a URL", b.Context)
	}
	flag := func(name string, values ...string) {
		for _, value := range s.plain("build", values...) {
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
	flag("build-context", take(&in.AdditionalContexts).Values()...)
	flag("add-host", take(&in.ExtraHosts).AsList(":")...)
	for _, key := range take(&in.SSH) {
		flag("ssh", strings.TrimSuffix(key.ID+"="+key.Path, "="))
	}
	for _, use := range take(&in.Secrets) {
		if id, from := cmp.Or(use.Target, use.Source), s.source.Secrets[use.Source]; from.File != "" {
			flag("secret", "id="+id+",src="+from.File)
		} else {
			flag("secret", "id="+id+",env="+from.Environment)
		}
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

// buildAll builds the images, and makes all services that name one use the result.
func (p *conversion) buildAll(ctx context.Context, build func(context.Context, Build) (string, error)) error {
	for _, b := range p.builds {
		built, err := build(ctx, b)
		if err != nil {
			return err
		}
		for _, fields := range p.Objects {
			for _, at := range imageFields(fields) {
				if fields.String(at) == b.Image {
					fields[at] = api.Str(built)
				}
			}
		}
	}
	return nil
}

// keepImages makes services keep the digests that they were deployed with. The tag may mean a later build that has failed.
func (p *Project) keepImages(ctx context.Context, c Cluster) error {
	for key, fields := range p.Objects {
		for _, at := range imageFields(fields) {
			image := fields.String(at)
			if !slices.Contains(p.unbuilt, image) {
				continue
			}
			old, err := get(ctx, c, key)
			if err != nil {
				return err
			}
			if deployed := api.Fields(old.GetFields()).String(at); strings.HasPrefix(deployed, image+"@") {
				fields[at] = api.Str(deployed)
			}
		}
	}
	return nil
}

// imageFields returns the paths of the images of an object's containers.
func imageFields(f api.Fields) (paths []string) {
	for _, container := range f.Keys("spec.containers") {
		paths = append(paths, api.Child("spec.containers", container)+".image")
	}
	return paths
}
