package forward

import (
	"fmt"
	"net/http"
)

// tunnel confirms an upgrade to the client, and copies bytes in both directions until the backend ends.
func tunnel(w http.ResponseWriter, head *http.Response, s *stream1) error {
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return fmt.Errorf("take over the client's connection: %w", err)
	}
	defer client.Close()
	s.release() // the request has ended

	header := w.Header()
	addHeaders(header, head.Header)
	_, _ = buffered.WriteString("HTTP/1.1 101 Switching Protocols\r\n") // Flush returns the errors
	_ = spellWebSocket(header).Write(buffered)
	_, _ = buffered.WriteString("\r\n")
	if err := buffered.Flush(); err != nil {
		return fmt.Errorf("confirm the upgrade: %w", err)
	}

	Join(buffered, client, s.conn.stream, s.conn.in)
	return nil
}
