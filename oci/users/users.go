package users

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/pkg/oci"
	"golang.org/x/sys/unix"

	"starling.dev/starling/host"
	"starling.dev/starling/oci/seed"
	"starling.dev/starling/oci/tree"
)

// With applies the image's configuration and the user of the spec. Both look up users in
// the image's files. containerd would open whatever has the name of such a file, in any
// layer. If that is a pipe, it would wait forever, and opening a device may have any effect. So it
// gets the files of a mount, after a check. The same mount serves to fill new volumes.
func With(image containerd.Image, spec host.ContainerSpec) oci.SpecOpts {
	options := []oci.SpecOpts{oci.WithImageConfigArgs(image, spec.Args)}
	if spec.User != "" {
		user, _, _ := strings.Cut(spec.User, ":")
		options = append(options, oci.WithUser(spec.User), oci.WithAdditionalGIDs(user))
	}
	if groups := spec.Isolation.Groups; len(groups) > 0 {
		options = append(options, oci.WithAppendAdditionalGroups(groups...))
	}
	return func(ctx context.Context, client oci.Client, c *containers.Container, s *oci.Spec) error {
		mounts, err := client.SnapshotService(c.Snapshotter).Mounts(ctx, c.SnapshotKey)
		if err != nil {
			return fmt.Errorf("look up the container's user: %w", err)
		}
		return mount.WithReadonlyTempMount(ctx, mounts, func(dir string) error {
			if err := check(dir, spec.Image); err != nil {
				return err
			}
			mounted, usual := *c, s.Root.Path
			mounted.Snapshotter, mounted.SnapshotKey, s.Root.Path = "", "", dir
			err := oci.Compose(options...)(ctx, client, &mounted, s)
			s.Root.Path = usual
			if errors.Is(err, oci.ErrNoUsersFound) || errors.Is(err, oci.ErrNoGroupsFound) || errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("image %s does not list the container's user or group in /etc/passwd and /etc/group; write numbers, such as user: \"1000:1000\"", spec.Image)
			} else if err != nil {
				return err
			}
			for _, m := range spec.Mounts {
				if err := seed.Fill(m, dir, int(s.Process.User.UID), int(s.Process.User.GID)); err != nil {
					return fmt.Errorf("fill the volume at %s: %w", m.Target, err)
				}
			}
			return nil
		})
	}
}

// check returns an error if an image has a list of users or groups that is not a
// regular file.
func check(dir, image string) error {
	top, err := os.OpenFile(dir, unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer top.Close()
	for _, name := range []string{"/etc/passwd", "/etc/group"} {
		f, err := tree.Open(top, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		info, err := f.Stat()
		f.Close()
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return fmt.Errorf("%s in image %s is not a regular file, so its users can't be looked up", name, image)
		}
	}
	return nil
}
