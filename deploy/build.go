package deploy

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distribution/reference"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/compose"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
)

// Session is one run of `peer deploy`. All fields but Builder, Snapshot, NoSnapshot and Commit are required.
type Session struct {
	Peer   *client.Client
	Author string
	// Builder is docker, podman or buildah. The default is the first that works.
	Builder string
	// Timeout is how long a rollout may make no progress.
	Timeout time.Duration
	// Log gets the builder's output, Say progress, and Applied the result of each write.
	Log     io.Writer
	Say     func(format string, args ...any)
	Applied func(*apiv1.ApplyResponse)
	// Snapshot, NoSnapshot and Commit are those of [apiv1.ApplyRequest].
	Snapshot, NoSnapshot bool
	Commit               string
	// Namespace is that of a Dockerfile's deployment, unless its name has one. Optional.
	Namespace string
	// FailOnMissingImage ends a rollout whose image does not exist. Otherwise, it may be loaded or pushed until Timeout.
	FailOnMissingImage bool
	// MovesNoTag makes a push name its image by the digest alone. DryRun makes it only compute that digest.
	MovesNoTag, DryRun bool

	// pushesBuild lets machines remove a pushed image once no revision needs it.
	pushesBuild bool
}

// architecture returns that of the peer's machine.
func (s Session) architecture(ctx context.Context) (string, error) {
	got, err := s.Peer.Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	for _, m := range got.GetObjects() {
		if m.GetKey().GetName() == got.GetView().GetMachine() {
			return api.Fields(m.GetStatus()).String("status.architecture"), nil
		}
	}
	return "", err
}

// Build builds an image and pushes it. It returns the image's name with its digest.
func (s Session) Build(ctx context.Context, b compose.Build) (string, error) {
	ref, _, err := s.build(ctx, b)
	return ref, err
}

// Import pushes the image of this computer's Docker that has an ID. It returns the name with the image's digest. The image gets
// a tag of its own, docker-ID, since other projects may run other images under the name's tag.
func (s Session) Import(ctx context.Context, id, name string) (string, error) {
	name, _, _ = strings.Cut(name, "@")
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return "", fmt.Errorf("%q is not the name of an image: %w", name, err)
	}

	own := fmt.Sprintf("%s:docker-%.12s", named.Name(), strings.TrimPrefix(id, "sha256:"))
	docker := builder{Session: s, program: "docker"}
	ref, _, err := s.send(ctx, own, func(archive string) (*image, error) { return docker.save(ctx, compose.Build{Image: name}, id, archive) })
	if err != nil {
		return "", err
	}
	return name + strings.TrimPrefix(ref, own), nil
}

func (s Session) build(ctx context.Context, spec compose.Build) (ref string, config *v1.ConfigFile, err error) {
	architecture, unreachable := s.architecture(ctx)
	b, err := s.newBuilder(ctx, cmp.Or(spec.Architecture, architecture))
	if err := cmp.Or(unreachable, err); err != nil {
		return "", nil, err
	}
	isFork, err := client.IsOrWasFork(ctx, s.Peer, spec.Namespace)
	if err != nil {
		return "", nil, err
	}
	s.MovesNoTag = s.MovesNoTag || isFork // its source may run the same tag, or follow it
	s.pushesBuild = true
	return s.send(ctx, spec.Image, func(archive string) (*image, error) { return b.produce(ctx, spec, archive) })
}

// tagOf returns the full name of an image that is to be built.
func tagOf(name string) (reference.NamedTagged, error) {
	named, err := reference.ParseDockerRef(name)
	tag, ok := named.(reference.NamedTagged)
	if err != nil || !ok {
		return nil, fmt.Errorf("an image can't be built as %q; write NAME:TAG", name)
	}
	return tag, nil
}

// send pushes the image that produce writes to a file.
func (s Session) send(ctx context.Context, name string, produce func(archive string) (*image, error)) (string, *v1.ConfigFile, error) {
	tag, err := tagOf(name)
	if err != nil {
		return "", nil, err
	}
	parent := os.TempDir()
	if runtime.GOOS == "linux" {
		parent = cmp.Or(os.Getenv("TMPDIR"), "/var/tmp") // /tmp is often in memory
	}
	dir, err := os.MkdirTemp(parent, "peer-deploy-")
	if err != nil {
		return "", nil, err
	}
	defer os.RemoveAll(dir)

	image, err := produce(filepath.Join(dir, "image.tar"))
	if err != nil {
		return "", nil, err
	}
	defer image.file.Close()

	digest, err := s.push(ctx, tag, image)
	if err != nil {
		return "", nil, fmt.Errorf("send %s: %w", name, err)
	}
	return name + "@" + digest.String(), image.config, nil
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

func nameOf(text string) string {
	return strings.Trim(notInName.ReplaceAllString(strings.ToLower(text), "-"), "-")
}

// Dockerfile builds a directory, and returns the edit that makes a deployment run the image.
func (s Session) Dockerfile(ctx context.Context, dir, name string) ([]*apiv1.Edit, error) {
	dir, err := filepath.Abs(dir)
	files := []string{filepath.Join(dir, "Dockerfile"), filepath.Join(dir, "Containerfile")}
	files = slices.DeleteFunc(files, func(file string) bool { _, err := os.Stat(file); return err != nil })
	if err != nil || len(files) == 0 {
		return nil, fmt.Errorf("found no compose.yaml or Dockerfile in %s; name another directory, or a file with -f", dir)
	}
	name = cmp.Or(name, nameOf(filepath.Base(dir)))
	if s.Namespace != "" && !strings.Contains(name, "/") {
		name = s.Namespace + "/" + name
	}
	key, err := kinds.Catalog().ParseKey("deployment/" + name)
	if err != nil {
		return nil, fmt.Errorf("%w; choose a name with --name", err)
	}
	old, err := s.state(ctx, client.KeyTo(key))
	if err != nil {
		return nil, err
	}
	container := "app"
	if have := api.Fields(old.GetObject().GetFields()).Keys("spec.containers"); len(have) == 1 {
		container = have[0]
	} else if len(have) > 1 && !slices.Contains(have, container) {
		return nil, fmt.Errorf("%s has several containers; call the one that gets the image app", key)
	}
	ref, config, err := s.build(ctx, compose.Build{
		Image: "localhost/" + name + ":latest", Context: dir, Namespace: key.Namespace, Flags: []string{"--file=" + files[0]},
	})
	if err != nil {
		return nil, err
	}
	edit := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: client.KeyTo(key), Fields: api.Fields{}}
	if old == nil {
		edit.Kind, edit.MustNotExist, edit.Fields = apiv1.EditKind_EDIT_KIND_APPLY, true, s.expose(key, config.Config.ExposedPorts)
		for _, path := range slices.Sorted(maps.Keys(config.Config.Volumes)) {
			volume := cmp.Or(nameOf(path), "data")
			edit.Fields["spec.volumes."+volume+".type"], edit.Fields["spec.containers.app.mounts."+volume+".path"] = api.Str("directory"), api.Str(path)
			s.Say("note: each pod gets a volume for %s; see `peer explain volume`", path)
		}
	}
	probed, exposed := old.GetObject().GetFields()["spec.containers."+container+".probes.readiness.tcp"], config.Config.ExposedPorts
	if _, ok := exposed[probed+"/tcp"]; !ok && probed != "" && len(exposed) > 0 {
		s.Say("warning: pods are ready when port %s answers, but the image does not expose it; if the port has moved, `peer edit %s`", probed, key)
	}
	if check := config.Config.Healthcheck; check != nil && len(check.Test) > 1 {
		s.useHealthcheck(edit, old.GetObject().GetFields(), container)
	}
	edit.Fields["spec.containers."+container+".image"] = api.Str(ref)
	return []*apiv1.Edit{edit}, nil
}

// useHealthcheck makes the image's HEALTHCHECK tell when a pod is ready, unless the deployment already has a probe for that.
func (s Session) useHealthcheck(edit *apiv1.Edit, old api.Fields, container string) {
	readiness := "spec.containers." + container + ".probes.readiness"
	switch {
	case len(old.Sub(readiness)) == 0:
		delete(edit.Fields, readiness+".tcp")
		edit.Fields[readiness+".fromImage"] = api.Str(pod.ImageCheck)
	case !old.Has(readiness + ".fromImage"):
		s.Say("note: the deployment's readiness probe replaces the image's HEALTHCHECK; to use that, `peer edit %s` and write {fromImage: check}",
			client.KeyOf(edit.GetKey()))
	}
}

// expose returns the fields for the TCP ports of an image. A single port also tells when a pod is ready.
func (s Session) expose(key api.Key, exposed map[string]struct{}) api.Fields {
	f, last := api.Fields{}, int64(0)
	for text := range exposed {
		if port, err := strconv.ParseInt(strings.TrimSuffix(text, "/tcp"), 10, 64); err == nil {
			f[fmt.Sprint("spec.containers.app.ports.tcp-", port)], last = api.Int(port), port
		}
	}
	if len(f) == 1 {
		f["spec.containers.app.probes.readiness.tcp"] = api.Int(last)
		s.Say("note: `peer forward %s 8080:%d` reaches it from here, and a Site publishes it; see `peer explain site`", key, last)
	}
	return f
}
