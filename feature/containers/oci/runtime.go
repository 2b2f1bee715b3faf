package oci

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"time"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/defaults"
	"github.com/containerd/containerd/v2/pkg/namespaces"

	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/internal/syncs"
)

// Runtime manages this peer's containers and images in one containerd. Its methods may be
// called concurrently. It changes each pod in one call at a time.
type Runtime struct {
	cfg    Config
	client *containerd.Client
	images *imagestore.Store
	// pods serialises the changes of a pod, by pod ID.
	pods  syncs.KeyedMutex
	board exitBoard
	// awaited holds how long the stop of a container has waited for open requests, as a time.Duration by ID.
	awaited sync.Map
	// resumed holds a resumption for each container that has been suspended, by ID.
	resumed      sync.Map
	overruns     overruns
	hookFailures hookFailures

	diskLimits diskLimits
	turns      startTurns
	shims      *shimGroups
}

// New returns a Runtime. It does not connect. containerd may stop and start at any time,
// and calls made meanwhile return an error that explains the problem.
func New(cfg Config) (*Runtime, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	cfg.Log = cfg.Log.withDefaults()
	client, err := containerd.New(cfg.Socket,
		containerd.WithDefaultNamespace(cfg.Namespace),
		containerd.WithDefaultRuntime(defaults.DefaultRuntime),
		containerd.WithTimeout(2*time.Second))
	if err != nil {
		return nil, fmt.Errorf("prepare the connection to containerd at %s: %w", cfg.Socket, err)
	}
	images, err := imagestore.New(client, imagestore.Config{Logger: cfg.Logger, Socket: cfg.Socket, Sources: cfg.Sources})
	if err != nil {
		return nil, errors.Join(err, client.Close())
	}

	r := &Runtime{cfg: cfg, client: client, images: images, turns: newStartTurns(runtime.NumCPU()), board: newExitBoard()}
	r.shims = newShimGroups(r)
	r.hookFailures.file = hookFailuresFile(cfg)
	return r, nil
}

// Close closes the connection. Containers keep running.
func (r *Runtime) Close() error { return r.client.Close() }

// Images returns the runtime's images, a host.Images.
func (r *Runtime) Images() *imagestore.Store { return r.images }

// Containers returns the runtime's containers, a host.Containers.
func (r *Runtime) Containers() *Containers { return &Containers{r} }

// versionTimeout is the timeout of a question about containerd itself.
const versionTimeout = 2 * time.Second

// Version returns the version of containerd, such as "containerd 1.6.20".
func (r *Runtime) Version(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(r.in(ctx), versionTimeout)
	defer cancel()
	v, err := r.client.Version(ctx)
	if err != nil {
		return "", imagestore.Unreachable(r.cfg.Socket, err)
	}
	version, _, _ := strings.Cut(strings.TrimPrefix(v.Version, "v"), "~")
	return "containerd " + version, nil
}

// in returns a context for calls in the peer's containerd namespace.
func (r *Runtime) in(ctx context.Context) context.Context {
	return namespaces.WithNamespace(ctx, r.cfg.Namespace)
}

// Answers reports whether a containerd answers at the socket.
func Answers(ctx context.Context, socket string) bool {
	client, err := containerd.New(socket, containerd.WithTimeout(time.Second))
	if err != nil {
		return false
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, err = client.Version(ctx)
	return err == nil
}
