package gossip

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
)

// frameType is the type of a frame of the protocol "starling/1", which begins after the TLS
// handshake. A frame is a header of four bytes (the type, then the length of the body as a
// 24-bit big-endian integer) and the body. The accepting side speaks first: it sends
// frameWelcome, or frameRefuse and closes. Readers skip frames of unknown types, so that
// types can be added.
type frameType uint8

const (
	frameData    frameType = 1 // body: opaque
	frameIdle    frameType = 2 // no body; keeps the connection alive
	framePing    frameType = 3 // body: 8 bytes, returned in a pong
	framePong    frameType = 4
	frameWelcome frameType = 5 // body ignored
	frameRefuse  frameType = 6 // body: one byte, the refusal, and its details
	frameDoubt   frameType = 7 // body: the ID of a member that the sender can't reach
	frameLost    frameType = 8 // body: the ID of a member that has just stopped answering the sender's probes

	// The following types are sent only over connections that are not carried, except framePacket.

	frameCall    frameType = 9  // body: a nonce of 8 bytes; asks the receiver to dial the sender (callback.go)
	frameAsk     frameType = 10 // body: a nonce and the ID of a machine; asks whether the receiver can carry to it (carriers.go)
	frameOffer   frameType = 11 // body: the nonce of a frameAsk, and one byte: 1 for yes
	framePacket  frameType = 12 // body: a packet of membership (detour.go)
	frameArrived frameType = 13 // body: the nonce of a test packet that has arrived by UDP
	frameSeen    frameType = 14 // body: the IP address at which the sender sees the receiver (seen.go)
)

// refusal is the reason why the accepting side refuses a connection.
type refusal uint8

const (
	refuseDuplicate refusal = 1 // another connection between the two machines is kept
	refuseBusy      refusal = 2 // too many connections, or stopping
	refuseRemoved   refusal = 3 // the machine was removed; the details are a frame that proves it
	refuseCloned    refusal = 4 // another computer with the machine's key is kept; the details are its address
	refuseWithdrawn refusal = 5 // the refusing machine has withdrawn; the details are its reason, as text
)

// MaxFrame is the largest frame that can be sent, in bytes.
const MaxFrame = 4 << 20

const headerSize = 4

// errFrameSize means that a frame is over the limit, so the sender is broken or hostile.
var errFrameSize = errors.New("frame over the limit")

type frame struct {
	kind frameType
	body []byte
}

func (f frame) size() int { return headerSize + len(f.body) }

// appendFrame appends the encoded f to b. Invariant: the body has at most MaxFrame bytes.
func appendFrame(b []byte, f frame) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(f.kind)<<24|uint32(len(f.body)))
	return append(b, f.body...)
}

// readFrame reads the next frame. The caller owns its body. At the end of the input the
// error is io.EOF between frames, and io.ErrUnexpectedEOF within one.
func readFrame(r *bufio.Reader) (frame, error) {
	var header [headerSize]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return frame{}, err
	}
	h := binary.BigEndian.Uint32(header[:])
	kind, size := frameType(h>>24), int(h&0xffffff)
	if size > MaxFrame {
		return frame{}, fmt.Errorf("read a frame of %d bytes: %w of %d", size, errFrameSize, MaxFrame)
	}
	body, err := readBody(r, size)
	if err != nil {
		return frame{}, err
	}
	return frame{kind: kind, body: body}, nil
}

// readBody allocates memory as the bytes arrive, so that a header alone costs no memory.
func readBody(r io.Reader, size int) ([]byte, error) {
	const step = 64 << 10
	body := make([]byte, 0, min(size, step))
	for len(body) < size {
		have, want := len(body), min(size-len(body), max(step, len(body)))
		body = slices.Grow(body, want)[:have+want]
		if _, err := io.ReadFull(r, body[have:]); err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
	}
	return body, nil
}
