package login

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
)

// The limits of the messages, in bytes. A machine reads a hello from anybody.
const (
	maxHello   = 10 << 10
	maxWelcome = 32 << 20
)

// hello is the client's message.
type hello struct {
	// Offer holds the fingerprints of SSH keys. The client then asks only which of them can log in, so that no other has to sign.
	Offer []string `json:"offer,omitempty"`
	Grant *Grant   `json:"grant,omitempty"`
	// Clock is the client's time, in Unix seconds.
	Clock int64 `json:"clock"`
}

// welcome is the machine's message.
type welcome struct {
	// Code and Message are those of a refusal.
	Code    string `json:"code,omitempty"`
	Message string `json:"message,omitempty"`
	// Cluster is the beginning of the cluster's ID.
	Cluster []byte `json:"cluster"`
	// Chosen answers an offer.
	Chosen string `json:"chosen,omitempty"`

	// Only an admitted user gets the other fields.
	User      string   `json:"user,omitempty"`
	Genesis   []byte   `json:"genesis,omitempty"`
	Records   [][]byte `json:"records,omitempty"`
	Addresses []string `json:"addresses,omitempty"`
	// Switch says that HTTP/2 may begin after requests in HTTP/1.1.
	Switch bool `json:"switch,omitempty"`
}

// send writes a message as JSON, after its length.
func send(w io.Writer, message any) error {
	raw, err := json.Marshal(message)
	if err != nil {
		return err
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(raw))), raw...))
	return err
}

// receive reads a message, and nothing beyond it.
func receive(r io.Reader, limit uint32, message any) error {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return err
	}
	if size > limit {
		return fmt.Errorf("a message of %d bytes is over the limit of %d", size, limit)
	}

	raw, err := io.ReadAll(io.LimitReader(r, int64(size)))
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, message)
}
