//go:build system

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/test/compat"
)

// build provides the program, and the images that the pods run.
func (c *cluster) build(ctx context.Context) error {
	hello := filepath.Join(c.dir, "hello")
	if err := compile(ctx, c.peer, "dev"); err != nil {
		return err
	}
	err := buildOnce("hello", hello, func(file string) error { return testimage.Compile(ctx, "../..", "./examples/hello", file) })
	if err != nil {
		return err
	}

	for archive, refs := range map[string][]string{helloImage: {helloImage}, helloAgain: {helloAgain}, bothImages: {helloImage, helloAgain}} {
		file := c.archive(archive)
		if err := buildOnce(filepath.Base(file), file, func(file string) error { return writeImages(file, hello, refs) }); err != nil {
			return err
		}
	}
	return nil
}

// writeImages writes an archive in which an image of a program has some names.
func writeImages(file, program string, refs []string) error {
	image, err := testimage.Image(testimage.Options{Binary: program})
	if err != nil {
		return err
	}

	images := map[name.Reference]v1.Image{}
	for _, ref := range refs {
		tag, err := name.NewTag(ref)
		if err != nil {
			return err
		}
		images[tag] = image
	}
	return tarball.MultiRefWriteToFile(file, images)
}

// buildOnce makes a file with build. The processes of one run of scripts/test share such files by name, in the directory
// STARLING_BUILT. Each gets a hard link, so that all labs run the program from the same pages.
func buildOnce(name, file string, build func(file string) error) error {
	dir := os.Getenv("STARLING_BUILT")
	if dir == "" {
		return build(file)
	}

	unlock, err := lock(filepath.Join(dir, name+".lock"))
	if err != nil {
		return err
	}
	defer unlock()

	shared := filepath.Join(dir, name)
	if _, err := os.Stat(shared); err == nil {
		return os.Link(shared, file)
	}
	if err := build(file); err != nil {
		return err
	}
	return os.Link(file, shared)
}

// compile builds the program with a version.
func compile(ctx context.Context, file, version string) error {
	return buildOnce("peer-"+version, file, func(file string) error {
		return goBuild(ctx, "-ldflags", "-s -w -X main.version="+version, "-o", file)
	})
}

// goBuild builds the program with flags of go build.
func goBuild(ctx context.Context, flags ...string) error {
	build := exec.CommandContext(ctx, "go", slices.Concat([]string{"build", "-buildvcs=false"}, flags, []string{"../../cmd/peer"})...)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if printed, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build the program: %w\n%s", err, printed)
	}
	return nil
}

// precompile builds the programs that take minutes, in the order of their first use, so that the tests find their packages in Go's
// build cache. It takes no lock: scripts/test runs it at the lowest priority, and no test may have to wait for that.
func precompile(ctx context.Context) error {
	return errors.Join(
		compat.Build(ctx, "../..", compat.Latest, os.DevNull),
		compileRogue(ctx, os.DevNull),
		compat.Build(ctx, "../..", withoutForks, os.DevNull),
	)
}
