package imagestore

import (
	"context"
	"fmt"
	"io"

	"github.com/containerd/containerd/v2/core/images/archive"
	"github.com/containerd/platforms"
)

// Export writes an image as an OCI archive that [Store.Import] reads, with the content for this machine's platform. The error has
// the code ImageNotFound if the machine does not hold the image.
func (s *Store) Export(ctx context.Context, given string, w io.Writer) error {
	image, err := s.Find(ctx, given, "")
	if err != nil {
		return err
	}

	err = s.client.Export(ctx, w, archive.WithImage(s.client.ImageService(), image.Name()), archive.WithPlatform(platforms.DefaultStrict()))
	if err != nil {
		return fmt.Errorf("export image %s: %w", given, err)
	}
	return nil
}
