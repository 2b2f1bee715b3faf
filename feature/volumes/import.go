package volumes

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"os"
	"path/filepath"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

// Import makes a volume equal to a directory or a file outside of the store. It is one call of ImportVolume, in the format of a round.
type Import struct {
	Volume api.Key
	// Path is the source on the sender's computer, without symbolic links. It is only read, and may change meanwhile.
	Path string
	// Origin identifies a series of imports. The volume must be empty, or have got its data from the same series.
	Origin string
}

// importRound announces an import.
type importRound struct {
	Import
	// Used is the space that the data takes, in bytes.
	Used int64
}

// Send sends the differences to the volume's home, and waits until they are durable. progress is that of [mirror.Source].
func (i Import) Send(ctx context.Context, dial func(context.Context) (*Call, error), progress func(done, total int64)) error {
	from, err := i.Scan()
	if err != nil {
		return err
	}
	from.Progress = progress

	attributes := map[string]string{host.RootRecord: "imported"} // even an empty directory keeps its owner
	maps.Copy(attributes, from.Files[0].Attrs)
	from.Files[0].Attrs = attributes

	announced := importRound{Import: i}
	for _, f := range from.Files {
		announced.Used += f.Used
	}
	send := func(r io.Reader, w io.Writer) error { return mirror.Send(r, w, from) }
	return transmit(ctx, dial, announced, round{Used: announced.Used}.patience(), send)
}

// Scan lists the source. A single file is listed as the only one of its directory.
func (i Import) Scan() (mirror.Source, error) {
	from := mirror.Source{Dir: i.Path, Live: true}
	info, err := os.Stat(i.Path)
	if err != nil {
		return from, err
	}

	if info.IsDir() {
		from.Files, err = mirror.Scan(from.Dir)
	} else {
		from.Dir = filepath.Dir(i.Path)
		from.Files, err = mirror.ScanFile(from.Dir, info.Name())
	}
	return from, err
}

// ServeImport stores an import, unless admit fails. abort must end the reading of the stream.
func (s *Store) ServeImport(
	ctx context.Context, stream *connect.BidiStream[apiv1.Chunk, apiv1.Chunk], abort func(), admit func(Import) error,
) error {
	header, err := stream.Receive()
	if err != nil {
		return err
	}
	var r importRound
	if json.Unmarshal(header.GetData(), &r) != nil || r.Origin == "" || len(header.GetData()) > apiv1.ChunkSize {
		return api.Errorf(api.Invalid, "the first message of an import must name its volume and its origin")
	}
	live := s.Known(ctx, r.Volume).Live
	if live == nil {
		return api.Errorf(api.NotFound, "there is no %s", r.Volume)
	}
	if err := admit(r.Import); err != nil {
		return err
	}

	n := s.name(r.Volume)
	if err := n.receiving.take(ctx); err != nil {
		return err
	}
	defer n.receiving.release()
	if err := n.sending.take(ctx); err != nil { // a move would leave a part of the files behind
		return err
	}
	defer n.sending.release()
	if err := n.starting.take(ctx); err != nil {
		return err
	}
	defer n.starting.release()
	n.isImporting.Store(true)
	defer n.isImporting.Store(false)

	to, err := n.acceptImport(r, live.Version())
	if err != nil {
		return answerFor(err)
	}
	in, out := bytesOf(stream)
	return cmp.Or(stream.Send(&apiv1.Chunk{}), to.Receive(in, out, abort, ""))
}

// acceptImport returns the home that an import may change, and records the origin.
func (n *volumeDir) acceptImport(i importRound, version string) (to *mirror.Target, err error) {
	err = n.update(0, func(r *record.Record) error {
		d, err := r.Held(version)
		if err != nil {
			return err
		}
		if len(d.Users) > 0 {
			return record.ErrInUse
		}

		k := n.disk(d)
		if err := k.open(); err != nil {
			return err
		}
		files, err := os.ReadDir(k.data())
		if err != nil {
			return err
		}
		if len(files) > 0 && d.Origin != i.Origin {
			return api.Errorf(api.AlreadyExists, "it holds other data; if that is not needed, run `peer delete %s`", i.Volume)
		}

		d.Origin, d.Blank, to = i.Origin, false, n.target(k.data(), i.Origin+i.Path)
		if k.sized() {
			return nil
		}
		return k.room(i.Used - k.usage())
	})
	return to, err
}
