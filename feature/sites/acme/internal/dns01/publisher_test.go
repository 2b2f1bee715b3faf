package dns01

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// hanging is a provider whose removals take all the time that they get.
type hanging struct {
	Provider
	tried *[]string
}

func (h hanging) Remove(ctx context.Context, r Record) error {
	if ctx.Err() == nil {
		*h.tried = append(*h.tried, r.Name)
	}
	<-ctx.Done()
	return ctx.Err()
}

func TestHangingRemovalsLeaveTimeForTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tried []string
		p := &Publisher{provider: hanging{tried: &tried}, added: []Record{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}}}
		if err := p.CleanUp(t.Context()); err == nil || len(tried) != 4 {
			t.Errorf("tried %q: %v", tried, err)
		}
	})
}
