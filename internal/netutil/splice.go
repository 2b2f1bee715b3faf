package netutil

import (
	"errors"
	"io"
	"net"
	"time"
)

// SpliceConfig says how [Splice] copies and ends. With the zero value, the kernel copies, and each direction ends on its own.
type SpliceConfig struct {
	// EndTogether closes both connections when either direction ends. Without it, they must have the method CloseWrite.
	EndTogether bool
	// AfterError is how long the other direction may go on after one has failed. 0 means no limit.
	AfterError time.Duration
	// Buffered copies through a small buffer. The kernel's pipe is faster, but can queue a megabyte.
	Buffered bool
	// OnRead is called after each read, from two goroutines. It is optional, and implies Buffered.
	OnRead func()
}

// Splice copies until both directions have ended, and returns their errors. The caller closes the connections.
func Splice(a, b net.Conn, cfg SpliceConfig) error {
	forth := make(chan error)
	go func() { forth <- cfg.carry(b, a) }()
	back := cfg.carry(a, b)
	return errors.Join(back, <-forth)
}

// carry copies one direction, and then ends it.
func (cfg SpliceConfig) carry(to, from net.Conn) error {
	err := cfg.copy(to, from)
	if cfg.EndTogether {
		to.Close()
		from.Close()
		return err
	}

	_ = to.(interface{ CloseWrite() error }).CloseWrite() // the other direction notices a broken connection
	if err != nil && cfg.AfterError > 0 {
		_ = to.SetReadDeadline(time.Now().Add(cfg.AfterError))
	}
	return err
}

func (cfg SpliceConfig) copy(to io.Writer, from io.Reader) error {
	if cfg.Buffered || cfg.OnRead != nil {
		// The wrappers hide the methods by which io.Copy would leave the work to the kernel.
		to, from = struct{ io.Writer }{to}, watched{from, cfg.OnRead}
	}
	_, err := io.Copy(to, from)
	return err
}

type watched struct {
	from   io.Reader
	onRead func() // may be nil
}

func (w watched) Read(p []byte) (int, error) {
	n, err := w.from.Read(p)
	if w.onRead != nil {
		w.onRead()
	}
	return n, err
}
