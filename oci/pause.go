package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"starling.dev/starling/internal/base/wake"
)

// Pause freezes all processes of a pod and waits until they have stopped, or thaws them.
func Pause(ctx context.Context, namespace, podID string, paused bool) error {
	dir, control, state, on, off, frozen := cgroupRoot, "cgroup.freeze", "cgroup.events", "1", "0", "frozen 1"
	if _, err := os.Stat(filepath.Join(cgroupRoot, "cgroup.controllers")); err != nil { // cgroup v1
		dir, control, state, on, off, frozen = cgroupRoot+"/freezer", "freezer.state", "freezer.state", "FROZEN", "THAWED", "FROZEN"
	}
	if dir += podCgroup(namespace, podID) + "/"; !paused {
		if err := os.WriteFile(dir+control, []byte(off), 0); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	for {
		err := os.WriteFile(dir+control, []byte(on), 0)
		if errors.Is(err, fs.ErrNotExist) { // a container that is about to start must find it frozen
			err = os.MkdirAll(dir, 0o755)
		}
		if now, _ := os.ReadFile(dir + state); err != nil || strings.Contains(string(now), frozen) {
			return err
		}
		if !wake.After(ctx, time.Millisecond) {
			return fmt.Errorf("pause the pod: %w", context.Cause(ctx))
		}
	}
}

// ResumeAll thaws the pods that a peer left paused when it was killed.
func ResumeAll(namespace string) (err error) {
	for _, root := range []string{cgroupRoot, cgroupRoot + "/freezer"} {
		pods, _ := os.ReadDir(filepath.Join(root, namespace)) // one of them does not exist
		for _, pod := range pods {
			if pod.IsDir() {
				err = errors.Join(err, Pause(context.Background(), namespace, pod.Name(), false))
			}
		}
	}
	return err
}
