package oci

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"regexp"

	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/kinds/host"
)

// SystemSocket is the socket of the machine's own containerd.
const SystemSocket = "/run/containerd/containerd.sock"

// Config configures a [Runtime].
type Config struct {
	// Logger is required.
	Logger *slog.Logger
	// Socket is the path of containerd's socket; required.
	Socket string
	// Namespace is the name of the containerd namespace, and of the top cgroup, that belong
	// to this peer alone; required.
	Namespace string
	// StateDir holds one directory per pod; required, absolute.
	StateDir string
	// LoggerPath is the absolute path of the program that calls RunLogger when it is run as
	// `LoggerPath logger ARG`; required.
	LoggerPath string
	// Sources says where images come from; optional.
	imagestore.Sources
	// KeepServing is called before BeforeStop, and returns when the pod may leave its services. It shares the time of
	// AwaitRequests. Optional.
	KeepServing func(ctx context.Context, podID string)
	// BeforeStop is called before a running container of a pod is asked to stop, and the
	// stop waits for it. It can remove the pod from services that send it work. Optional.
	BeforeStop func(ctx context.Context, podID string) error
	// AwaitRequests is called after BeforeStop, and returns when the pod has finished its work. Its context ends after the pod's
	// grace, which then begins again with the stop signal. Optional.
	AwaitRequests func(ctx context.Context, podID string)
	// ShimGroup says whether a pod's new container, whose image declares check, shares a shim with others. Consecutive groups
	// get different shims. Optional; by default, each container has its own.
	ShimGroup func(ctx context.Context, podID string, check host.Healthcheck) (group uint32, shares bool)
	// NamesSocket is the socket of the peer's name server, for which the keeper of logs stands by. Optional.
	NamesSocket string
	// CheckMount returns an error if access to the source of a mount would block. It is asked before a container starts, and
	// before files are copied there. Optional.
	CheckMount func(ctx context.Context, source string) error
	// BeginLogs is called before a container is made, with the directory of its pod's logs. An error fails the start. Optional.
	BeginLogs func(ctx context.Context, podID, dir string) error
	// LogOpened is called when a container is about to start, once the directory of its log exists. Optional.
	LogOpened func()
	// KeepLogs is called before a pod's files are removed, and may move the directory of its logs elsewhere. The pod has an ID, and
	// a namespace and a name if it still had containers. Optional.
	KeepLogs func(ctx context.Context, pod host.PodSandbox, dir string)
	// APISockets is required only for pods with access to the API.
	APISockets APISockets
	// Memory limits the memory of all pods together, in bytes. The default is no limit.
	Memory int64
	// NoMemoryCgroup says that the kernel can neither limit nor measure memory. Containers with a limit are refused then.
	NoMemoryCgroup bool
	// AppArmorProfile returns the name of a loaded AppArmor profile for a new container, or "" for none. Optional.
	// The profile is no part of a container's spec, so running containers stay as they are.
	AppArmorProfile func() string
	// CDIDirs are the directories with the machine's CDI files. Later ones take precedence. Optional.
	CDIDirs []string
	// Log limits each container's log. The zero value means 4 segments of 1 MiB.
	Log LogLimits
}

// LogLimits limits the stored output of a container.
type LogLimits struct {
	// SegmentBytes is the size at which a new segment begins. The default is 1 MiB.
	SegmentBytes int64
	// Segments limits the log to this many times SegmentBytes, over all runs of the
	// container. The default is 4.
	Segments int
}

func (l LogLimits) withDefaults() LogLimits {
	if l.SegmentBytes <= 0 {
		l.SegmentBytes = 1 << 20
	}
	if l.Segments <= 0 {
		l.Segments = 4
	}
	return l
}

// namespacePattern matches the containerd identifiers that are also plain cgroup names.
var namespacePattern = regexp.MustCompile(`^[A-Za-z0-9]+(?:[._-][A-Za-z0-9]+)*$`)

func (c Config) validate() error {
	switch {
	case c.Logger == nil:
		return errors.New("container runtime: Config.Logger is missing")
	case !filepath.IsAbs(c.Socket):
		return fmt.Errorf("container runtime: containerd's socket %q must be an absolute path", c.Socket)
	case !namespacePattern.MatchString(c.Namespace) || len(c.Namespace) > 76:
		return fmt.Errorf("container runtime: %q is not a containerd namespace: use letters, digits and single . _ - between them", c.Namespace)
	case !filepath.IsAbs(c.StateDir):
		return fmt.Errorf("container runtime: the state directory %q must be an absolute path", c.StateDir)
	case !filepath.IsAbs(c.LoggerPath):
		return fmt.Errorf("container runtime: the logger's program %q must be an absolute path", c.LoggerPath)
	}
	return nil
}
