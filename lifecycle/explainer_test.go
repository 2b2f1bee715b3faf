package lifecycle

import (
	"testing"
	"time"
)

func TestNoAgeIsNegative(t *testing.T) {
	s := Scene{Now: time.Unix(1e9, 0)}
	if got := s.Ago(s.Now.Add(time.Hour)); got != "0s" {
		t.Errorf("an event of the future was %s ago", got)
	}
}
