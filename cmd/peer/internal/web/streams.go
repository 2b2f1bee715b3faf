package web

import (
	"context"
	"errors"
	"io"
	"net/http"

	"connectrpc.com/connect"
	"github.com/coder/websocket"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// Streams are WebSockets, since a browser opens only six other connections to a server, for all its tabs. The page sends its request
// as the first message. The server's last message is an [end].

// end ends a stream.
type end struct {
	End   bool     `json:"end"`
	Error *failure `json:"error,omitempty"`
}

// page is the browser's side of a stream. One goroutine may receive while others send.
type page struct{ conn *websocket.Conn }

func (p page) receive(ctx context.Context, into any) error {
	_, data, err := p.conn.Read(ctx)
	if err != nil {
		return err
	}
	return decode(data, into)
}

func (p page) send(ctx context.Context, value any) error {
	data, err := encode(value)
	if err != nil {
		return err
	}
	return p.conn.Write(ctx, websocket.MessageText, data)
}

// socket serves a stream, and tells the page how it has ended.
func socket(serve func(context.Context, page) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{socketName}})
		if err != nil {
			return // Accept has answered
		}
		defer conn.CloseNow()
		conn.SetReadLimit(maxRequest)

		p, last := page{conn}, end{End: true}
		if err := serve(r.Context(), p); err != nil {
			last.Error = new(failureOf(err))
		}
		if p.send(r.Context(), last) == nil {
			_ = conn.Close(websocket.StatusNormalClosure, "") // the page has all it needs
		}
	})
}

// stream passes the messages of a call on to the page, until one of the two ends.
func stream[Request, Message any](open func(context.Context, *Request) (*connect.ServerStreamForClient[Message], error)) http.Handler {
	return socket(func(ctx context.Context, p page) error {
		request := new(Request)
		if err := p.receive(ctx, request); err != nil {
			return err
		}

		ctx = p.conn.CloseRead(ctx)
		messages, err := open(ctx, request)
		if err != nil {
			return err
		}
		defer messages.Close()

		for messages.Receive() {
			if err := p.send(ctx, messages.Msg()); err != nil {
				return err
			}
		}
		return messages.Err()
	})
}

// terminal connects the page to a command in a container, in both directions.
func terminal(peer *client.Client) func(context.Context, page) error {
	return func(reading context.Context, p page) error {
		ctx, cancel := context.WithCancel(reading) // a read whose context ends would close the socket before its last message
		defer cancel()
		exec, err := peer.Exec(ctx)
		if err != nil {
			return err
		}

		go func() {
			defer func() {
				cancel()
				_ = exec.CloseRequest() // the client notices the end only then
			}()
			for {
				in := &apiv1.ExecInput{}
				if p.receive(reading, in) != nil {
					return
				}
				_ = exec.Send(in) // Receive returns the reason
			}
		}()

		for {
			out, err := exec.Receive()
			if errors.Is(err, io.EOF) {
				return errors.New("lost the connection to the command's machine")
			}
			if err == nil {
				err = p.send(ctx, out)
			}
			if err != nil || out.GetExited() {
				return err
			}
		}
	}
}
