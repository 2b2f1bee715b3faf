package containers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/feature/containers/tree"
	"starling.dev/starling/internal/progress"
)

// CopyCommand returns `peer cp`.
func CopyCommand(c *command.Parts) *cobra.Command {
	var container string
	cmd := &cobra.Command{
		Use: "cp FROM TO", Short: "Copy files into or out of a container",
		Long: "Copy a file or a directory into or out of a running container, on any machine of the cluster.\n" +
			"Either FROM or TO is OBJ:PATH. If TO is an existing directory, the copy is created in it. The container needs no tar.\n" +
			"- stands for a tar archive on the standard input or output. A deployment stands for one of its pods.",
		Example: "  peer cp web:/etc/app.conf .\n  peer cp ./site web:/srv",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			fromObject, fromPath, out := cutObject(args[0])
			toObject, toPath, in := cutObject(args[1])
			if out == in {
				return errors.New("exactly one of FROM and TO must be in a container, written as OBJ:PATH")
			}
			object, start := fromObject, &apiv1.CopyStart{Container: container, Path: fromPath}
			if in {
				object, start.Path, start.Write = toObject, toPath, true
			}
			key, err := c.Keys.OnePod(cmd.Context(), []string{object}, &start.Container, "")
			if err != nil {
				return err
			}
			if start.Key = key; in {
				return copyIn(cmd.Context(), c, start, args[0])
			}
			return copyOut(cmd.Context(), c, start, args[1])
		},
	}
	cmd.Flags().StringVarP(&container, "container", "c", "", "the container (default: the only one without a role)")
	return cmd
}

// cutObject splits OBJ:PATH. To name a local path that contains a colon, write a slash before the colon, as in ./a:b.
// On Windows, a path with a drive is local.
func cutObject(arg string) (object, path string, ok bool) {
	object, path, ok = strings.Cut(arg, ":")
	if !ok || object == "" || strings.HasPrefix(object, ".") || strings.HasPrefix(object, "/") || filepath.VolumeName(arg) != "" {
		return "", "", false
	}
	if path == "" {
		path = "/"
	}
	return object, path, true
}

// copyOut unpacks the archive that the container's machine sends.
func copyOut(ctx context.Context, c *command.Parts, start *apiv1.CopyStart, to string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.Conn.Peer().Copy(ctx)
	if err != nil {
		return err
	}
	defer stream.CloseResponse()
	if err := stream.Send(&apiv1.CopyData{Start: start}); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if err := stream.CloseRequest(); err != nil {
		return err
	}

	archive := &apiv1.ChunkReader[*apiv1.CopyData]{Receive: stream.Receive}
	if to == terminal.StdinName {
		_, err := io.Copy(c.Term.Out, archive)
		return err
	}
	return unpack(io.TeeReader(archive, progress.Writer(ctx, "receiving", io.Discard)), to)
}

// unpack extracts an archive into a directory, or else under a new name.
func unpack(archive io.Reader, to string) error {
	into, as := to, ""
	if info, err := os.Stat(to); errors.Is(err, fs.ErrNotExist) || (err == nil && !info.IsDir()) {
		into, as = filepath.Dir(to), filepath.Base(to)
	}
	root, err := os.OpenRoot(into)
	if err != nil {
		return fmt.Errorf("open the destination: %w", err)
	}
	defer root.Close()

	if err := tree.Unpack(archive, root, as); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, archive) // the archive's padding, and an error of the peer
	return err
}

// copyIn sends a file or directory of this computer, or the archive of the standard input.
func copyIn(ctx context.Context, c *command.Parts, start *apiv1.CopyStart, from string) error {
	write := func(w io.Writer) error {
		_, err := io.Copy(w, c.Term.Input(ctx))
		return err
	}
	if from != terminal.StdinName {
		f, err := os.Open(from)
		if err != nil {
			return err
		}
		defer f.Close()
		write = func(w io.Writer) error { return pack(f, from, w) }
	}
	stream, err := c.Conn.Peer().Copy(ctx)
	if err != nil {
		return err
	}
	defer stream.CloseResponse()
	err = stream.Send(&apiv1.CopyData{Start: start})
	if err == nil {
		send := func(chunk *apiv1.Chunk) error { return stream.Send(&apiv1.CopyData{Data: chunk.GetData()}) }
		err = apiv1.WriteChunks(send, func(w io.Writer) error { return write(progress.Writer(ctx, "sending", w)) })
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if err := stream.CloseRequest(); err != nil {
		return err
	}
	// The answer reports all errors, including those of sending.
	if _, err := stream.Receive(); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

func pack(f *os.File, from string, w io.Writer) error {
	absolute, err := filepath.Abs(from)
	if err != nil {
		return err
	}
	return tree.Pack(w, f, filepath.Base(absolute))
}
