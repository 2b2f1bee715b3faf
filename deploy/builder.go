package deploy

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/compose"
	"starling.dev/starling/internal/progress"
)

var builders = []string{"docker", "podman", "buildah"}

// builder runs a program that builds images.
type builder struct {
	Session
	program string
	// flags are for each of its builds.
	flags []string
}

// program returns the first program that can build images.
func (s Session) program(ctx context.Context) (string, error) {
	if s.Builder != "" && !slices.Contains(builders, s.Builder) {
		return "", fmt.Errorf("%q is not a builder; use docker, podman or buildah", s.Builder)
	}
	var problems []error
	for _, name := range builders {
		if _, err := exec.LookPath(name); err != nil || (s.Builder != "" && s.Builder != name) {
			continue
		}
		_, err := exec.CommandContext(ctx, name, "images", "--quiet").Output()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			problems = append(problems, fmt.Errorf("%s does not work: %s", name, bytes.TrimSpace(exit.Stderr)))
			continue
		}
		return name, err
	}
	missing := fmt.Errorf("this computer can't build images; install %s", cmp.Or(s.Builder, "docker, podman or buildah"))
	return "", cmp.Or(errors.Join(problems...), missing)
}

// newBuilder returns a builder for machines with an architecture, which may be unknown.
func (s Session) newBuilder(ctx context.Context, architecture string) (builder, error) {
	program, err := s.program(ctx)
	if err != nil {
		return builder{}, err
	}

	b := builder{Session: s, program: program}
	if program != "docker" {
		b.flags = []string{"--layers", "--format=docker"} // the other format drops HEALTHCHECK
	} else if knowsLoad(ctx) {
		b.flags = []string{"--load"}
	}
	if architecture != "" && architecture != runtime.GOARCH {
		b.flags = append(b.flags, "--platform=linux/"+architecture)
	}
	return b, nil
}

// knowsLoad reports whether `docker build` takes --load. Without that flag, a builder other than the daemon's own keeps the image in
// its cache. A Docker that lacks the flag has no such builders.
func knowsLoad(ctx context.Context) bool {
	out, _ := exec.CommandContext(ctx, "docker", "build", "--load", "--help").CombinedOutput() // the build reports other faults
	return !bytes.Contains(out, []byte("unknown flag"))
}

// produce builds an image, and saves it as an archive.
func (b builder) produce(ctx context.Context, spec compose.Build, archive string) (*image, error) {
	result, err := b.build(ctx, spec)
	if err != nil {
		return nil, err
	}
	defer b.remove(ctx, "rmi", result)

	if b.program == "docker" {
		return b.save(ctx, spec, result, archive)
	}
	if err := b.call(ctx, spec, b.Log, "push", "--quiet", result, "docker-archive:"+archive); err != nil {
		return nil, err
	}
	return openArchive(archive)
}

// build builds an image after its bases, and returns a name that only this build has given. The image's own name may mean an earlier
// build, a concurrent one, or an image of a registry. The caller removes the returned name.
func (b builder) build(ctx context.Context, spec compose.Build) (result string, err error) {
	tag, err := tagOf(spec.Image)
	if err != nil {
		return "", err
	}

	result = "localhost/peer-build:" + strings.ToLower(rand.Text())
	args := slices.Concat([]string{"build", "--tag=" + tag.String(), "--tag=" + result}, spec.Flags, b.flags)
	for _, name := range slices.Sorted(maps.Keys(spec.Bases)) {
		base, err := b.build(ctx, spec.Bases[name])
		if err != nil {
			return "", err
		}
		defer b.remove(ctx, "rmi", base)
		args = append(args, "--build-context="+name+"=docker-image://"+base)
	}
	if spec.Dockerfile != "" {
		args = append(args, "--file=-")
	}

	b.Say("building %s with %s", spec.Image, b.program)
	err = b.call(ctx, spec, b.Log, append(args, "--", spec.Context)...)
	if err != nil && len(spec.Bases) > 0 {
		return "", fmt.Errorf("%w\nA `service:` context needs a builder with this computer's images, such as Docker's default one, "+
			"and no `pull: true`", err)
	}
	return result, err
}

// save returns an image of Docker. With containerd's image store, Docker may have a layer only in unpacked form, if it has first got
// it with another image. `docker save` then omits the layer, but a container still has all files.
func (b builder) save(ctx context.Context, spec compose.Build, id, archive string) (*image, error) {
	if err := b.write(ctx, spec, archive, "save", id); err != nil {
		return nil, err
	}
	saved, err := openArchive(archive)
	if err != nil || !slices.Contains(saved.layers, nil) {
		return saved, err
	}
	saved.file.Close()

	b.Say("note: Docker can't save all layers of %s, so its files are sent as one layer", spec.Image)
	if err := b.export(ctx, spec, id, archive); err != nil {
		return nil, err
	}
	file, err := os.Open(archive)
	if err != nil {
		return nil, err
	}
	flat, err := saved.flattened(file)
	if err != nil {
		file.Close()
	}
	return flat, err
}

// export writes the files of an image to a tar archive, through a container that never starts.
func (b builder) export(ctx context.Context, spec compose.Build, id, archive string) error {
	container := "peer-export-" + strings.ToLower(rand.Text())
	defer b.remove(ctx, "rm", "--volumes", container)

	if err := b.call(ctx, spec, io.Discard, "create", "--name="+container, "--network=none", "--pull=never", id, "unused"); err != nil {
		return err
	}
	return b.write(ctx, spec, archive, "export", container)
}

// write copies the output of a command to a file. A confined docker, such as Ubuntu's snap, can write to a
// pipe, but neither to our directory nor to a file that we have opened.
func (b builder) write(ctx context.Context, spec compose.Build, name string, args ...string) error {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	pipe := struct{ io.Writer }{file} // a command would inherit the file itself
	return errors.Join(b.call(ctx, spec, pipe, args...), file.Close())
}

// grace is how long a command may take after an interruption.
const grace = 10 * time.Second

// call runs a command of the builder.
func (b builder) call(ctx context.Context, spec compose.Build, out io.Writer, args ...string) error {
	defer progress.Hold(ctx)() // the builder shows its own

	cmd := exec.CommandContext(ctx, b.program, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(spec.Dockerfile), out, b.Log
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, grace
	for name, value := range spec.Secrets {
		cmd.Env = append(cmd.Environ(), name+"="+value)
	}

	if err := cmd.Run(); err != nil {
		return fmt.Errorf("`%s %s` failed for %s, so nothing was deployed: %w", b.program, args[0], spec.Image, err)
	}
	return nil
}

// remove runs a command that removes a name or a container of our own, also after an interruption.
func (b builder) remove(ctx context.Context, args ...string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
	defer cancel()
	_ = exec.CommandContext(ctx, b.program, args...).Run() // a leftover does no harm
}
