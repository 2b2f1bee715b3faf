package daemon

import (
	"context"
	"io"

	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/containers/sleep"
)

// serverRuntime adapts the runtime to the API server.
type serverRuntime struct {
	*oci.Runtime
	*imagestore.Store
	need    imagestore.Need
	sleeper *sleep.Sleeper
}

func (r serverRuntime) Discard(ctx context.Context, ref string) (imagestore.Image, error) {
	return r.Store.Discard(ctx, ref, r.need)
}

func (r serverRuntime) Prune(ctx context.Context) ([]imagestore.Image, error) {
	return r.Store.Collect(ctx, r.need, 0)
}

// The calls below wake a pod, and keep it awake until their request ends. They don't wait for its ports and probes, so that a person
// can look into a pod that does not get that far.

func (r serverRuntime) Exec(ctx context.Context, podID, container string, e oci.ExecSpec) (uint32, error) {
	if err := r.sleeper.KeepRunning(ctx, podID, container); err != nil {
		return 0, err
	}
	return r.Runtime.Exec(ctx, podID, container, e)
}

func (r serverRuntime) ReadFiles(ctx context.Context, podID, container, path string, w io.Writer) error {
	if err := r.sleeper.KeepRunning(ctx, podID, container); err != nil {
		return err
	}
	return r.Runtime.ReadFiles(ctx, podID, container, path, w)
}

func (r serverRuntime) WriteFiles(ctx context.Context, podID, container, path string, archive io.Reader) error {
	if err := r.sleeper.KeepRunning(ctx, podID, container); err != nil {
		return err
	}
	return r.Runtime.WriteFiles(ctx, podID, container, path, archive)
}
