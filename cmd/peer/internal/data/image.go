package data

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/deploy"
	"starling.dev/starling/internal/progress"
)

// ImageCommand returns `peer image`.
func ImageCommand(c *command.Parts) *cobra.Command {
	cmd := command.Group(&cobra.Command{Use: "image", Short: "Manage the machines' images"})
	cmd.AddCommand(ImageListCommand(c), ImageLoadCommand(c), imageRemoveCommand(c), imagePruneCommand(c))
	return cmd
}

// ImageListCommand returns `peer image ls`.
func ImageListCommand(c *command.Parts) *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "ls", Short: "List the images of all reachable machines",
		Aliases: []string{"list"},
		Example: "  peer image ls",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			got, err := c.Conn.Peer().Images(cmd.Context(), &apiv1.ImagesRequest{})
			if err != nil {
				return err
			}
			return printImages(c.Term, got, output)
		},
	}
	c.Term.TableFlag(cmd, &output)
	return cmd
}

func printImages(t *terminal.Terminal, got *apiv1.ImagesResponse, output string) error {
	return t.Show(got, output, t.Style().Images(got.GetImages()))
}

func imageRemoveCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "rm IMAGE…", Short: "Remove images from this machine", Aliases: []string{"remove"},
		Long:    "Remove images from this machine, including loaded ones. Images that a pod needs for its current or previous revision\ncan't be removed.",
		Example: "  peer image rm localhost/hello:1",
		Args:    cobra.MinimumNArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return removeImages(cmd.Context(), c, args) },
	}
}

const pruneHelp = `Remove images from this machine that none of its pods needs for its current or previous revision.
Loaded images stay, since they may be the only copy. Machines also do this automatically, after an image was unused
for a day, or within an hour if less than 15% of the disk is free. The layers of failed pulls go too.`

func imagePruneCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "prune", Short: "Remove unused images from this machine",
		Long:    pruneHelp,
		Example: "  peer image prune",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return removeImages(cmd.Context(), c, nil) },
	}
}

func removeImages(ctx context.Context, c *command.Parts, refs []string) error {
	got, err := c.Conn.Peer().RemoveImages(ctx, &apiv1.RemoveImagesRequest{Refs: refs})
	if err != nil {
		return err
	}
	return printImages(c.Term, got, "")
}

const loadHelp = "" +
	"Load the images of an archive to this machine. The archive comes from `docker save`, or is an OCI layout in a tar file.\n" +
	"It may be compressed with gzip.\n\n" +
	"A tag means the image that was loaded or pushed last, on any reachable manager."

// ImageLoadCommand returns `peer image load`.
func ImageLoadCommand(c *command.Parts) *cobra.Command {
	var files archives
	cmd := &cobra.Command{
		Use: "load -f FILE...", Short: "Load images from archives, without a registry",
		Long:    loadHelp,
		Example: "  peer image load -f hello.tar\n  docker save hello:1 | peer image load",
		RunE: func(cmd *cobra.Command, args []string) error {
			all := slices.Concat(files, args)
			if len(all) == 0 && c.Term.HasTerminal() {
				return errNoArchive
			}
			if len(all) == 0 {
				all = []string{terminal.StdinName}
			}
			return loadArchives(cmd.Context(), c, all)
		},
	}
	cmd.Flags().VarP(&files, "filename", "f", "an archive's `FILE`, or - for the standard input (default); may be repeated")
	cmd.Flags().VarPF(&files, "input", "i", "Docker's name for -f").Hidden = true
	return cmd
}

// archives is the value of -f. Unlike pflag's lists, it keeps the released default "".
type archives []string

func (a *archives) String() string { return strings.Join(*a, ",") }

// Type returns the name of the value, which marks it as a list.
func (*archives) Type() string { return "stringArray" }

// Set adds a file.
func (a *archives) Set(file string) error {
	*a = append(*a, file)
	return nil
}

var errNoArchive = errors.New("name the archive, as in `peer image load -f FILE`, or pipe it in")

// loadArchives loads archives until one fails, and lists the images that it has loaded.
func loadArchives(ctx context.Context, c *command.Parts, files []string) error {
	loaded := &apiv1.ImagesResponse{}
	for i, file := range files {
		got, err := loadArchive(ctx, c, file)
		if err != nil && len(files) > 1 {
			c.Term.Say("not loaded: %s", strings.Join(files[i:], ", "))
		}
		if err != nil && i > 0 {
			return cmp.Or(printImages(c.Term, loaded, ""), err)
		}
		if err != nil {
			return err
		}
		loaded.Images, loaded.View = append(loaded.Images, got.GetImages()...), got.GetView()
	}
	return printImages(c.Term, loaded, "")
}

func loadArchive(ctx context.Context, c *command.Parts, file string) (*apiv1.ImagesResponse, error) {
	if err := deploy.CheckArchive(file); err != nil && file != terminal.StdinName {
		return nil, err
	}

	archive, err := c.Term.Open(ctx, file)
	if err != nil {
		return nil, err
	}
	defer archive.Close()

	plain, err := decompress(progress.Reader(ctx, "sending the archive", archive))
	if err != nil {
		return nil, fmt.Errorf("read the archive: %w", err)
	}
	got, err := client.Upload(ctx, c.Conn.Peer().LoadImage, plain)
	if errors.Is(err, io.ErrUnexpectedEOF) && !errors.As(err, new(*connect.Error)) { // not a lost connection
		return nil, fmt.Errorf("the archive is incomplete; save or copy it again: %w", err)
	}
	return got, err
}

// decompress unpacks a stream that gzip has compressed, and passes any other through.
func decompress(r io.Reader) (io.Reader, error) {
	const magic = "\x1f\x8b"
	buffered := bufio.NewReader(r)
	start, err := buffered.Peek(len(magic))
	switch {
	case string(start) == magic:
		return gzip.NewReader(buffered)
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case len(start) == 0:
		return nil, fmt.Errorf("it is empty; %w", errNoArchive)
	}
	return buffered, nil
}
