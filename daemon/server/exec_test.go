package server

import (
	"context"
	"errors"
	"io"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestOnlyAProperEndOfTheCallEndsACommandsInput(t *testing.T) {
	stillOpen := errors.New("the input is still open")
	for end, want := range map[error]error{io.EOF: io.EOF, io.ErrUnexpectedEOF: stillOpen, context.Canceled: stillOpen} {
		stdin, feed := io.Pipe()
		err := receiveInput(func() (*apiv1.ExecInput, error) { return nil, end }, feed, nil, nil)

		feed.CloseWithError(stillOpen) // it keeps an earlier end
		if _, got := stdin.Read(nil); got != want || (err == nil) != (end == io.EOF) {
			t.Errorf("after %v: the command reads %v, want %v; the call's error is %v", end, got, want, err)
		}
	}
}
