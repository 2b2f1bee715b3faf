package gossip

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// Types of memberlist's messages.
const (
	pingMessage      = 0
	ackMessage       = 2
	deadMessage      = 5 // the types from 0 to this one are sent in packets
	statesMessage    = 6
	compoundMessage  = 7
	encryptedMessage = 10
	nackMessage      = 11
	checksumMessage  = 12
	errorMessage     = 13
	labelMessage     = 244
)

// The limits of the states of all machines that a member sends.
const (
	maxStates = 4 << 20 // in bytes; 10,000 machines take 2.5 MB
	minState  = 64      // of one machine, in bytes
)

// checkedConn is a stream with another member, on which each side sends one message.
// memberlist panics on some broken messages, and allocates as much memory as a message
// claims to need. So the first Read receives and checks the whole message.
type checkedConn struct {
	net.Conn
	keys    *keys
	label   string
	message *bytes.Reader // nil before the first Read
	closed  func()        // may be called more than once
}

// Read reads from the checked message.
func (c *checkedConn) Read(b []byte) (int, error) {
	if c.message == nil {
		raw, err := c.receive()
		if err != nil {
			return 0, fmt.Errorf("refuse a state: %w", err)
		}
		c.message = bytes.NewReader(raw)
	}
	return c.message.Read(b)
}

// Close closes the stream.
func (c *checkedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

// receive returns the next message: the label if this machine did not open the stream, then
// a header with the type and the length, and the encrypted content.
func (c *checkedConn) receive() ([]byte, error) {
	raw := make([]byte, 1, 5)
	if _, err := io.ReadFull(c.Conn, raw); err != nil {
		return nil, err
	}
	if raw[0] == labelMessage {
		raw = append(raw, make([]byte, 1+len(c.label)+1)...)
		if _, err := io.ReadFull(c.Conn, raw[1:]); err != nil {
			return nil, err
		}
	}
	from := len(raw) - 1
	raw = append(raw, make([]byte, 4)...)
	if _, err := io.ReadFull(c.Conn, raw[from+1:]); err != nil {
		return nil, err
	}
	header := raw[from:]
	size := binary.BigEndian.Uint32(header[1:])
	if header[0] != encryptedMessage || size > maxStates {
		return nil, fmt.Errorf("it has type %d and %d bytes", header[0], size)
	}
	sealed, err := readBody(c.Conn, int(size))
	if err != nil {
		return nil, err
	}
	plain, ok := c.keys.open(sealed, append(bytes.Clone(header), c.label...), nil)
	if !ok {
		return nil, errors.New("no key opens it")
	}
	return append(raw, sealed...), checkMessage(plain)
}

// checkMessage returns an error if memberlist can't handle the message of a stream safely.
func checkMessage(plain []byte) error {
	switch plain[0] {
	case pingMessage, ackMessage, errorMessage:
		return checkValues(plain[1:], 1)
	case statesMessage:
		var header struct{ Nodes, UserStateLen int }
		if err := codec.NewDecoderBytes(plain[1:], &codec.MsgpackHandle{}).Decode(&header); err != nil {
			return err
		}
		if header.Nodes < 0 || header.Nodes > len(plain)/minState || header.UserStateLen != 0 {
			return fmt.Errorf("it claims to hold %d machines in %d bytes", header.Nodes, len(plain))
		}
		return checkValues(plain[1:], 1+header.Nodes)
	}
	return fmt.Errorf("a message of type %d is unknown", plain[0])
}

// checkPacket returns an error if memberlist can't handle a packet safely.
func checkPacket(plain []byte) error { return eachPart(plain, checkPart) }

// eachPart calls do with each message of a packet, until it fails. A packet has one message,
// or several in a compound message. Peers don't compress messages.
func eachPart(plain []byte, do func(message []byte) error) error {
	if plain[0] == checksumMessage {
		plain = plain[min(5, len(plain)):]
	}
	if len(plain) < 2 || plain[0] != compoundMessage {
		return do(plain)
	}
	count := int(plain[1])
	if len(plain) < 2+2*count {
		return io.ErrUnexpectedEOF
	}
	sizes, parts := plain[2:2+2*count], plain[2+2*count:]
	for ; len(sizes) > 0; sizes = sizes[2:] {
		size := int(binary.BigEndian.Uint16(sizes))
		if size > len(parts) {
			return io.ErrUnexpectedEOF
		}
		if err := do(parts[:size]); err != nil {
			return err
		}
		parts = parts[size:]
	}
	return nil
}

func checkPart(message []byte) error {
	if len(message) == 0 || message[0] > deadMessage && message[0] != nackMessage {
		return errors.New("a message in a packet has another type")
	}
	return checkValues(message[1:], 1)
}

// checkValues returns an error unless the bytes begin with this many whole values.
// memberlist allocates as much memory as a value claims to need.
func checkValues(raw []byte, count int) error {
	values := codec.NewDecoderBytes(raw, &codec.MsgpackHandle{})
	for range count {
		if err := values.Decode(&struct{}{}); err != nil {
			return err
		}
	}
	return nil
}
