package oci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/pkg/oci"
	specs "github.com/opencontainers/runtime-spec/specs-go"

	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/containers/kernel"
	"starling.dev/starling/feature/containers/reaper"
	"starling.dev/starling/feature/containers/rootfs"
	"starling.dev/starling/kinds/host"
)

// specOptions returns the differences from containerd's default spec, which already has few
// capabilities, no new privileges, and masked paths.
func (r *Runtime) specOptions(pod host.PodSandbox, spec host.ContainerSpec, rec record, image containerd.Image) []oci.SpecOpts {
	options := []oci.SpecOpts{
		withVersion,
		rootfs.WithUser(image, spec),
		oci.WithEnv(environment(pod, spec)),
		withPath,
		oci.WithHostname(pod.Hostname),
		oci.WithCgroup(rec.cgroup(r.cfg.Namespace)),
		oci.WithMounts(r.etcMounts(pod, spec)),
		oci.WithMounts(ownMounts(spec)),
		withResources(spec),
	}
	if len(spec.Command) > 0 {
		options = append(options, oci.WithProcessArgs(slices.Concat(spec.Command, spec.Args)...))
	} else if spec.SkipEntrypoint {
		options = append(options, withoutEntrypoint(image))
	}
	if i := spec.Isolation; i.Reaper || i.Stdin != "" || i.Idle {
		options = append(options, withReaper(filepath.Join(r.cfg.StateDir, "reaper"), i))
	}
	if spec.Isolation.DockerDefaults {
		options = append(options, withDockerEnv)
	}
	if spec.EnvFile != "" {
		options = append(options, withEnvFile(spec.EnvFile))
	}
	if groups := spec.Isolation.Groups; len(groups) > 0 {
		options = append(options, oci.WithAnnotations(map[string]string{groupsAnnotation: strings.Join(groups, " ")}))
	}
	if rec.Shim != "" {
		options = append(options, withShimGroup(rec.Shim))
	}
	if spec.WorkDir != "" {
		options = append(options, oci.WithProcessCwd(spec.WorkDir))
	}
	if pod.NetNS != "" || spec.Isolation.NoNetwork {
		options = append(options, withNetwork(pod.NetNS))
	}

	options = append(options, withConfinement(spec.Isolation), withAppArmor(spec.Isolation, r.cfg.AppArmorProfile))
	if len(spec.Isolation.CDI) > 0 { // last, since it replaces devices that the container also has by their paths
		options = append(options, withCDI(r.cfg.CDIDirs, spec.Isolation.CDI))
	}
	return options
}

func withCDI(dirs, requests []string) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
		return kernel.InjectDevices(s, dirs, requests)
	}
}

// withVersion declares a version of the OCI specification that every runtime accepts. containerd would declare the newest,
// which the crun of Debian 12 refuses.
func withVersion(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
	s.Version = "1.0.2"
	return nil
}

// withPath adds the usual PATH if neither the image nor the spec sets one.
func withPath(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
	if !slices.ContainsFunc(s.Process.Env, func(v string) bool { return strings.HasPrefix(v, "PATH=") }) {
		s.Process.Env = append(s.Process.Env, "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
	}
	return nil
}

// withoutEntrypoint removes the image's entrypoint from the beginning of the arguments.
func withoutEntrypoint(image containerd.Image) oci.SpecOpts {
	return func(ctx context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
		file, err := image.Spec(ctx)
		if err != nil {
			return fmt.Errorf("read the image's entrypoint: %w", err)
		}

		s.Process.Args = s.Process.Args[len(file.Config.Entrypoint):]
		if len(s.Process.Args) == 0 {
			return errors.New("without its entrypoint, the image has nothing to run; write a command")
		}
		return nil
	}
}

// The reaper's command line is reaperPath and two more words, followed by that of the program.
const (
	reaperPath = "/dev/init"
	reaperArgs = 3
	// reaperIdle, as the last of these words, keeps the reaper from starting the program.
	reaperIdle = "idle"
)

// withReaper makes the reaper the container's first process. It installs the program in a file of the machine.
func withReaper(program string, i host.Isolation) oci.SpecOpts {
	mode := i.Stdin
	if i.Idle {
		mode = reaperIdle
	}

	return func(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
		if err := reaper.Install(program); err != nil {
			return err
		}
		s.Mounts = append(s.Mounts, bind(program, reaperPath, true))
		s.Process.Args = append([]string{reaperPath, "reaper", mode}, s.Process.Args...)
		return nil
	}
}

// idleProgram returns the program that an idle container has not started. Some words, if there are any, replace its last one.
func idleProgram(ctx context.Context, task containerd.Task, words []string) ([]string, error) {
	spec, err := task.Spec(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the container's command: %w", err)
	}

	args := spec.Process.Args
	if len(args) <= reaperArgs || args[0] != reaperPath || args[reaperArgs-1] != reaperIdle {
		return nil, errors.New("no command was given")
	}
	if len(words) > 0 {
		return slices.Concat(args[reaperArgs:len(args)-1], words), nil
	}
	return args[reaperArgs:], nil
}

// environment returns the variables that the spec sets, in a fixed order. They override
// those of the image.
func environment(pod host.PodSandbox, spec host.ContainerSpec) []string {
	env := []string{"HOSTNAME=" + pod.Hostname}
	for _, name := range slices.Sorted(maps.Keys(spec.Env)) {
		env = append(env, name+"="+spec.Env[name])
	}
	return env
}

// groupsAnnotation lists a container's further groups, for commands that run as another user.
const groupsAnnotation = "starling.dev/groups"

// envFileAnnotation names the file with a container's further variables.
const envFileAnnotation = "starling.dev/env"

func withEnvFile(file string) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
		s.Process.Env, s.Annotations = append(s.Process.Env, datadir.Placeholder(file)), map[string]string{envFileAnnotation: file}
		return nil
	}
}

func ownMounts(spec host.ContainerSpec) []specs.Mount {
	var mounts []specs.Mount
	for _, m := range spec.Mounts {
		mount := bind(rootfs.SeedSource(m), m.Target, m.ReadOnly) // runc may drop the flags that the source has
		if m.Foreign {
			mount.Options = append(mount.Options, "nosuid", "nodev")
		}
		if m.NoExec {
			mount.Options = append(mount.Options, "noexec")
		}
		mounts = append(mounts, mount)
	}
	return mounts
}

// withResources sets the limits and the out-of-memory score, and keeps the default device
// rules. Without its own score a container would inherit that of containerd's shim, which
// the kernel spares.
func withResources(spec host.ContainerSpec) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
		limits := resources(spec, canLimitSwap())
		s.Linux.Resources.CPU, s.Linux.Resources.Memory, s.Linux.Resources.Pids = limits.CPU, limits.Memory, limits.Pids
		score := oomScore(spec)
		s.Process.OOMScoreAdj = &score
		return nil
	}
}

// withNetwork joins the pod's network namespace, or a new one if path is empty. Low ports and ping need no privilege
// there, because the namespace belongs to the pod.
func withNetwork(path string) oci.SpecOpts {
	return oci.Compose(
		oci.WithLinuxNamespace(specs.LinuxNamespace{Type: specs.NetworkNamespace, Path: path}),
		func(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
			s.Linux.Sysctl = map[string]string{
				"net.ipv4.ip_unprivileged_port_start": "0",
				"net.ipv4.ping_group_range":           "0 2147483647",
			}
			return nil
		})
}

// loggerArgs returns the argument of `peer logger`. containerd passes it to its shim in a
// URI. There is only one argument, because the shim passes a URI's parameters in random
// order.
func (r *Runtime) loggerArgs(rec record, pod host.PodSandbox, spec host.ContainerSpec) map[string]string {
	query := url.Values{
		"id":       {rec.ID},
		"env":      {spec.EnvFile},
		"relay":    {pod.NetNS},
		"resolv":   {pod.Resolv},
		"names":    {r.cfg.NamesSocket},
		"run":      {strconv.FormatUint(rec.Generation, 10)},
		"bytes":    {strconv.FormatInt(cmp.Or(spec.Logs/int64(r.cfg.Log.withDefaults().Segments), r.cfg.Log.SegmentBytes), 10)},
		"segments": {strconv.Itoa(r.cfg.Log.Segments)},
	}
	target := url.URL{Path: r.logDir(rec.PodID, rec.Container), RawQuery: query.Encode()}
	return map[string]string{"logger": target.String()}
}
