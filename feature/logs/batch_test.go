package logs

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

func TestManyLinesTakeFewMessagesAndKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lines = 100_000
		failure := errors.New("the disk has failed")
		var messages, got int64
		send := func(m *apiv1.LogLine) error {
			messages++
			for _, at := range m.GetBatch().GetTimesNs() {
				if at == got {
					got++
				}
			}
			return nil
		}

		err := InBatches(send, func(add func(*apiv1.LogLine) error) error {
			for n := range int64(lines) {
				_ = add(&apiv1.LogLine{TimeNs: n, Line: []byte("hello")})
			}
			return failure
		})
		if !errors.Is(err, failure) || got != lines || messages > lines/500 {
			t.Errorf("got %d lines in order in %d messages, and %v; want %d in few, and the failure", got, messages, err, lines)
		}
	})
}

func TestALoneLineDoesNotWaitForAFullBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent, gone := make(chan time.Time, 1), errors.New("the caller has gone")
		send := func(*apiv1.LogLine) error {
			sent <- time.Now()
			return gone
		}

		_ = InBatches(send, func(add func(*apiv1.LogLine) error) error {
			added := time.Now()
			_ = add(&apiv1.LogLine{})
			if waited := (<-sent).Sub(added); waited != batchDelay {
				t.Errorf("the line has waited %s, want %s", waited, batchDelay)
			}
			if err := add(&apiv1.LogLine{}); !errors.Is(err, gone) {
				t.Errorf("after a failed send, the next line gets %v", err)
			}
			return nil
		})
	})
}
