package kernel

import (
	"testing"
	"time"
)

func TestOnlyFullStallsCount(t *testing.T) {
	got, err := parse("some avg10=90.00 avg60=20.00 avg300=4.00 total=9000000\nfull avg10=50.00 avg60=10.00 avg300=2.00 total=1500000\n")
	if want := (Stall{Recent: 0.5, Total: 1500 * time.Millisecond}); got != want || err != nil {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if got, err := parse("some avg10=90.00 avg60=20.00 avg300=4.00 total=9000000\n"); err == nil {
		t.Errorf("without full stalls: got %+v, want an error", got)
	}
}
