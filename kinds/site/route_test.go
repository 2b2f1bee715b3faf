package site

import (
	"testing"
	"time"
)

func TestOnlyAChosenTimeoutAppliesToGRPC(t *testing.T) {
	for settings, want := range map[string][2]time.Duration{
		"":                             {30 * time.Second, 0},
		"timeout: 5s":                  {5 * time.Second, 5 * time.Second},
		"timeout: 5s, noTimeout: true": {0, 0},
	} {
		f, err := parse(t, `to: "web:80", protocol: http2, `+settings)
		if err != nil {
			t.Fatal(err)
		}
		if requests, calls := Routes(f)[0].Timeouts(f); requests != want[0] || calls != want[1] {
			t.Errorf("%q: got %v, and %v for gRPC; want %v", settings, requests, calls, want)
		}
	}
}
