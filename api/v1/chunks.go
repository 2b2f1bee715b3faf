package apiv1

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"slices"
)

// ChunkSize is the most data that one message of a stream carries, in bytes.
const ChunkSize = 256 << 10

// ChunkWriter is an io.Writer that calls a function for each chunk of the data.
type ChunkWriter func([]byte) error

func (send ChunkWriter) Write(b []byte) (n int, err error) {
	for chunk := range slices.Chunk(b, ChunkSize) {
		if err := send(chunk); err != nil {
			return n, err
		}
		n += len(chunk)
	}
	return n, nil
}

// ChunkReader reads the data of a stream's messages.
type ChunkReader[M interface{ GetData() []byte }] struct {
	Receive func() (M, error)
	rest    []byte
}

func (r *ChunkReader[M]) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		m, err := r.Receive()
		if errors.Is(err, io.EOF) {
			return 0, io.EOF
		}
		if err != nil {
			return 0, err
		}
		r.rest = m.GetData()
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// Chunks is the receiving end of a stream of chunks.
type Chunks interface {
	Receive() bool
	Msg() *Chunk
	Err() error
}

// ReadChunks returns a reader for the content of a stream.
func ReadChunks(in Chunks) io.Reader {
	return &ChunkReader[*Chunk]{Receive: func() (*Chunk, error) {
		if !in.Receive() {
			return nil, cmp.Or(in.Err(), io.EOF)
		}
		return in.Msg(), nil
	}}
}

// WriteChunks sends the output of write.
func WriteChunks(send func(*Chunk) error, write func(io.Writer) error) error {
	w := bufio.NewWriterSize(ChunkWriter(func(b []byte) error { return send(&Chunk{Data: b}) }), ChunkSize)
	if err := write(w); err != nil {
		return err
	}
	return w.Flush()
}

// CopyChunks sends the content of r.
func CopyChunks(send func(*Chunk) error, r io.Reader) error {
	return WriteChunks(send, func(w io.Writer) error {
		_, err := io.Copy(w, r)
		return err
	})
}
