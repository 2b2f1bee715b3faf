package apiv1

import "slices"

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
