package syncs

import (
	"context"
	"errors"
	"testing"
)

func TestMutex(t *testing.T) {
	var m KeyedMutex
	ctx, cancel := context.WithCancel(context.Background())
	unlock, err := m.Lock(ctx, "a")
	if err != nil {
		t.Fatal(err)
	}
	other, err := m.Lock(ctx, "b")
	if err != nil {
		t.Fatalf("another key: %v", err)
	}
	other()
	cancel()
	if _, err := m.Lock(ctx, "a"); !errors.Is(err, context.Canceled) {
		t.Errorf("a held lock gave %v", err)
	}
	unlock()
	if len(m.locks) != 0 {
		t.Errorf("%d locks are kept after their use", len(m.locks))
	}
}
