package soak

import (
	"context"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"
)

// rounds returns the number of rounds for a test: ROUNDS, or else few.
func rounds(t *testing.T, few int) int {
	t.Helper()
	text := os.Getenv("ROUNDS")
	if text == "" {
		return few
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("ROUNDS=%q is no number of rounds", text)
	}
	return n
}

// draws returns the random source of a test. It logs the seed if the test fails.
func draws(t *testing.T) *rand.Rand {
	t.Helper()
	seed := uint64(time.Now().UnixNano())
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the seed of the draws was %d", seed)
		}
	})
	return rand.New(rand.NewPCG(seed, 0))
}

// until waits until holds returns nil. It fails the test after a minute.
func until(t *testing.T, what string, holds func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		err := holds()
		if err == nil {
			return
		}
		select {
		case <-ctx.Done():
			t.Fatalf("%s: not within a minute: %v", what, err)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// pause waits, so that the writers can write for a while.
func pause(t *testing.T, d time.Duration) {
	t.Helper()
	select {
	case <-t.Context().Done():
	case <-time.After(d):
	}
}

// progress logs how far a long run is.
func progress(t *testing.T, round, of int) {
	t.Helper()
	if round%25 == 0 && round < of {
		t.Logf("%d rounds of %d", round, of)
	}
}
