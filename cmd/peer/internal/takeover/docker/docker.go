package docker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// run runs a command of Docker, and returns its output.
func run(ctx context.Context, args ...string) ([]byte, error) {
	out, err := exec.CommandContext(ctx, "docker", args...).Output()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return out, fmt.Errorf("`docker %s` failed: %s", args[0], bytes.TrimSpace(exit.Stderr))
	}
	if errors.Is(err, exec.ErrNotFound) {
		return nil, errors.New("the command docker is missing; run this on the machine whose Docker runs the project")
	}
	return out, err
}

// query decodes the output of a command.
func query(ctx context.Context, into any, args ...string) error {
	out, err := run(ctx, args...)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(out, into); err != nil {
		return fmt.Errorf("read the output of `docker %s`: %w", args[0], err)
	}
	return nil
}

// Daemon describes Docker itself.
type Daemon struct {
	DockerRootDir   string
	SecurityOptions []string
}

// Info describes the daemon.
func Info(ctx context.Context) (d Daemon, err error) {
	err = query(ctx, &d, "info", "--format", "{{json .}}")
	return d, err
}

// ShiftsOwners reports whether the users of containers have other numbers on the disk.
func (d Daemon) ShiftsOwners() bool {
	return slices.Contains(d.SecurityOptions, "name=rootless") || slices.Contains(d.SecurityOptions, "name=userns")
}

// Containers returns all containers, also the stopped ones, sorted by name.
func Containers(ctx context.Context) (list []Container, err error) {
	const attempts = 3 // a container may be removed between the two commands
	for range attempts {
		var ids []byte
		ids, err = run(ctx, "ps", "--all", "--quiet", "--no-trunc")
		if err != nil || len(ids) == 0 {
			return nil, err
		}
		err = query(ctx, &list, append([]string{"inspect", "--type=container"}, strings.Fields(string(ids))...)...)
		if err == nil {
			break
		}
	}

	for i := range list {
		list[i].Name = strings.TrimPrefix(list[i].Name, "/")
	}
	slices.SortFunc(list, func(a, b Container) int { return strings.Compare(a.Name, b.Name) })
	return list, err
}

// Volume is a volume of Docker.
type Volume struct {
	Name, Driver string
	Options      map[string]string
}

// IsPlain reports whether the volume is a directory of Docker. The data of others is mounted only while a container runs.
func (v Volume) IsPlain() bool { return v.Driver == "local" && v.Options["device"] == "" }

// Volumes returns the volumes that some containers mount, by name.
func Volumes(ctx context.Context, containers []Container) (map[string]Volume, error) {
	var names []string
	for _, c := range containers {
		for _, m := range c.Mounts {
			if m.Type == TypeVolume {
				names = append(names, m.Name)
			}
		}
	}
	if len(names) == 0 {
		return nil, nil
	}

	var list []Volume
	err := query(ctx, &list, append([]string{"inspect", "--type=volume"}, names...)...)
	byName := map[string]Volume{}
	for _, v := range list {
		byName[v.Name] = v
	}
	return byName, err
}

// Stop stops a container with its own signal and grace period, and waits until it has ended.
func Stop(ctx context.Context, id string) error {
	_, err := run(ctx, "stop", id)
	return err
}

// Start starts a container.
func Start(ctx context.Context, id string) error {
	_, err := run(ctx, "start", id)
	return err
}

// SetRestart sets the restart policy of a container, such as no or on-failure:5.
func SetRestart(ctx context.Context, id, policy string) error {
	_, err := run(ctx, "update", "--restart="+policy, id)
	return err
}
