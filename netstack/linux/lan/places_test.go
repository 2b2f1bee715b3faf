package lan_test

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/netstack/linux/lan"
)

func TestBadPlacesAreRefused(t *testing.T) {
	for want, cfg := range map[string]lan.Config{
		`"office" is no kind of place`: {Places: "rented,office"},
		`"" is no kind of place`:       {Places: "rented,"},
		`"0" is no number`:             {Places: "rented:0"},
		"at most 63":                   {Places: "rented,home:63"},
		"begin with rented or cloud":   {Places: "home,rented"},
		"add --places":                 {Nodes: 3, Delay: time.Millisecond},
		"out of range":                 {Places: "rented", Delay: -time.Millisecond},
	} {
		cfg.Name = "bad"
		if _, err := lan.New(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", cfg, err, want)
		}
	}
}
