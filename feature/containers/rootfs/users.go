package rootfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/pkg/oci"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	specs "github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/host"
)

// WithUser applies the image's configuration and the user of the spec. It looks up users in a mount
// of the image's files, and opens only regular ones: a pipe would make it wait forever, and
// opening a device may have any effect. The same mount serves to fill new volumes.
func WithUser(image containerd.Image, spec host.ContainerSpec) oci.SpecOpts {
	return func(ctx context.Context, client oci.Client, c *containers.Container, s *oci.Spec) error {
		file, err := image.Spec(ctx)
		if err != nil {
			return err
		}
		configure(s.Process, file.Config, spec.Args)

		mounts, err := client.SnapshotService(c.Snapshotter).Mounts(ctx, c.SnapshotKey)
		if err != nil {
			return fmt.Errorf("look up the container's user: %w", err)
		}
		var failed error // apart from the mount's error, which names a temporary directory
		err = mount.WithReadonlyTempMount(ctx, mounts, func(dir string) error {
			s.Process.User, failed = prepare(dir, cmp.Or(spec.User, file.Config.User), spec)
			return nil
		})
		return errors.Join(failed, err)
	}
}

// prepare looks up a user in the image's files below dir, and fills the container's new volumes from them.
func prepare(dir, name string, spec host.ContainerSpec) (specs.User, error) {
	u, err := identityIn(dir, name, spec.Isolation)
	if errors.Is(err, errUnlisted) {
		return u, fmt.Errorf("image %s does not list the container's user or group in /etc/passwd and /etc/group (%w); "+
			"write numbers, such as user: \"1000:1000\"", spec.Image, err)
	} else if err != nil {
		return u, fmt.Errorf("image %s: %w", spec.Image, err)
	}

	for _, m := range spec.Mounts {
		if err := Seed(m, dir, int(u.UID), int(u.GID)); err != nil {
			return u, fmt.Errorf("fill the volume at %s: %w", m.Target, err)
		}
	}
	return u, nil
}

// configure gives a process the variables, command and directory of an image. args replace the image's, if there are any.
func configure(p *specs.Process, image ocispec.ImageConfig, args []string) {
	if len(args) == 0 {
		args = image.Cmd
	}
	p.Env = slices.DeleteFunc(slices.Concat(image.Env, p.Env), func(variable string) bool { return variable == "" })
	p.Args, p.Cwd = slices.Concat(image.Entrypoint, args), cmp.Or(image.WorkingDir, "/")
}

// identityIn is [accounts.resolve] with the lists below a directory.
func identityIn(dir, text string, i host.Isolation) (specs.User, error) {
	top, err := os.OpenFile(dir, unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return specs.User{}, err
	}
	defer top.Close()

	listed, err := readAccounts(top)
	if err != nil {
		return specs.User{}, err
	}
	return listed.resolve(text, i.Groups, i.DockerDefaults)
}
