package volumes

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/host"
)

func TestARoundEndsIfItsReceiverHangs(t *testing.T) {
	const path = "/test/SendVolume"
	server := httptest.NewUnstartedServer(connect.NewBidiStreamHandler(path, func(_ context.Context, stream *connect.BidiStream[apiv1.Chunk, apiv1.Chunk]) error {
		stream.Send(&apiv1.Chunk{})
		<-t.Context().Done()
		return nil
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	s := &Store{Dial: func(ctx context.Context, _ string) (*Call, error) {
		return connect.NewClient[apiv1.Chunk, apiv1.Chunk](server.Client(), server.URL+path).CallBidiStreamSimple(ctx)
	}}
	for _, chunks := range []int{0, 1000} { // the latter don't fit into the buffers
		err := s.call(t.Context(), round{}, 200*time.Millisecond, func(_ io.Reader, w io.Writer) (err error) {
			for i := 0; i < chunks && err == nil; i++ {
				_, err = w.Write(make([]byte, 64<<10))
			}
			return err
		})
		if !errors.Is(err, errStalled) {
			t.Errorf("%d chunks: %v", chunks, err)
		}
	}
}

func TestALongHeaderIsNotDecoded(t *testing.T) {
	for pods, valid := range map[int]bool{1000: true, 100_000: false} {
		header, _ := json.Marshal(round{Send: host.Send{Pods: slices.Repeat([]string{strings.Repeat("x", 32)}, pods)}})
		if _, err := parseRound(header); (err == nil) != valid {
			t.Errorf("%d pods: %v", pods, err)
		}
	}
}
