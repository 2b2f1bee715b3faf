package deploy

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distribution/reference"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/compose"
	"starling.dev/starling/internal/base/progress"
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
}

var builders = []string{"docker", "podman", "buildah"}

// builder returns the program that builds images.
func (s Session) builder(ctx context.Context) (string, error) {
	if s.Builder != "" && !slices.Contains(builders, s.Builder) {
		return "", fmt.Errorf("%q is not a builder; use docker, podman or buildah", s.Builder)
	}
	var problems []error
	for _, name := range builders {
		if _, err := exec.LookPath(name); err != nil || s.Builder != "" && s.Builder != name {
			continue
		}
		_, err := exec.CommandContext(ctx, name, "images", "--quiet").Output()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			problems = append(problems, fmt.Errorf("%s does not work: %s", name, bytes.TrimSpace(exit.Stderr)))
			continue
		}
		return name, err
	}
	return "", cmp.Or(errors.Join(problems...), fmt.Errorf("this computer can't build images; install %s", cmp.Or(s.Builder, "docker, podman or buildah")))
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
	ref, _, err := s.send(ctx, own, func(_, archive string) error { return s.save(ctx, compose.Build{Image: name}, id, archive) })
	if err != nil {
		return "", err
	}
	return name + strings.TrimPrefix(ref, own), nil
}

func (s Session) build(ctx context.Context, b compose.Build) (ref string, config *v1.ConfigFile, err error) {
	return s.send(ctx, b.Image, func(tag, archive string) error { return s.run(ctx, b, tag, archive) })
}

// send pushes the image that produce writes to an archive.
func (s Session) send(ctx context.Context, name string, produce func(tag, archive string) error) (
	ref string, config *v1.ConfigFile, err error,
) {
	named, err := reference.ParseDockerRef(name)
	tag, ok := named.(reference.NamedTagged)
	if err != nil || !ok {
		return "", nil, fmt.Errorf("an image can't be built as %q; write NAME:TAG", name)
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
	archive := filepath.Join(dir, "image.tar")
	if err := produce(tag.String(), archive); err != nil {
		return "", nil, err
	}
	image, err := tarball.ImageFromPath(archive, nil)
	if err == nil {
		config, err = image.ConfigFile()
	}
	if err != nil {
		return "", nil, fmt.Errorf("read the image %s: %w", name, err)
	}
	digest, err := s.push(ctx, tag, image, config.RootFS.DiffIDs)
	if err != nil {
		return "", nil, fmt.Errorf("send %s: %w", name, err)
	}
	return name + "@" + digest.String(), config, nil
}

// run builds an image, and saves it as an archive.
func (s Session) run(ctx context.Context, b compose.Build, tag, archive string) error {
	architecture, unreachable := s.architecture(ctx)
	builder, err := s.builder(ctx)
	if err := cmp.Or(unreachable, err); err != nil {
		return err
	}
	build := append([]string{"build", "--tag=" + tag}, b.Flags...)
	if builder != "docker" {
		build = append(build, "--layers", "--format=docker") // the other format drops HEALTHCHECK
	}
	if architecture != "" && architecture != runtime.GOARCH {
		build = append(build, "--platform=linux/"+architecture)
	}
	if b.Dockerfile != "" {
		build = append(build, "--file=-")
	}
	s.Say("building %s with %s", b.Image, builder)
	if err := s.call(ctx, b, s.Log, builder, append(build, "--", b.Context)...); err != nil {
		return err
	}
	if builder != "docker" {
		return s.call(ctx, b, s.Log, builder, "push", "--quiet", tag, "docker-archive:"+archive)
	}
	return s.save(ctx, b, tag, archive)
}

// save copies the output of `docker save` to an archive. A confined docker, such as Ubuntu's snap, can write to a
// pipe, but neither to our directory nor to a file that we have opened.
func (s Session) save(ctx context.Context, b compose.Build, tag, archive string) error {
	file, err := os.Create(archive)
	if err != nil {
		return err
	}
	pipe := struct{ io.Writer }{file} // a command would inherit the file itself
	return errors.Join(s.call(ctx, b, pipe, "docker", "save", tag), file.Close())
}

// call runs a command of the builder.
func (s Session) call(ctx context.Context, b compose.Build, out io.Writer, builder string, args ...string) error {
	defer progress.Hold(ctx)() // the builder shows its own

	cmd := exec.CommandContext(ctx, builder, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(b.Dockerfile), out, s.Log
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, 10*time.Second
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("`%s %s` failed for %s, so nothing was deployed: %w", builder, args[0], b.Image, err)
	}
	return nil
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
	ref, config, err := s.build(ctx, compose.Build{Image: "localhost/" + name + ":latest", Context: dir, Flags: []string{"--file=" + files[0]}})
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
