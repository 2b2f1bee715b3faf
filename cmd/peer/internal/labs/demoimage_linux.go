package labs

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"starling.dev/starling/feature/containers/testimage"
)

// DemoImageCommand packs a static program into an image. The demo and the tests use it because it needs no registry.
func DemoImageCommand() *cobra.Command {
	var out string
	o := testimage.Options{}
	c := &cobra.Command{
		Use: "demo-image PROGRAM", Short: "Create an image from one static program", Hidden: true, Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			o.Binary = args[0]
			f, err := os.Create(out)
			if err != nil {
				return fmt.Errorf("create the image: %w", err)
			}
			if err := testimage.Build(c.Context(), f, o); err != nil {
				f.Close()
				return err
			}
			return f.Close()
		},
	}
	c.Flags().StringVarP(&out, "out", "o", "image.tar", "the archive to write")
	c.Flags().StringVar(&o.Ref, "ref", "localhost/hello:1", "the image's name")
	return c
}
