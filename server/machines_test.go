package server

import (
	"crypto/ed25519"
	"testing"
)

func TestNewcomerIsCalledOnlyAtAnAddress(t *testing.T) {
	cfg := Config{Call: func(string, ed25519.PublicKey) error { return nil }}
	for given, want := range map[string]string{
		"203.0.113.5": "203.0.113.5:7947", "front.example:9000": "front.example:9000", "2001:db8::5": "[2001:db8::5]:7947",
		"root@203.0.113.5": "", "203.0.113.5:0": "", "203.0.113.5:http": "", ":7947": "", "0.0.0.0": "", "ff02::1": "", "a b": "",
	} {
		if got, err := callAddress(cfg, given); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v", given, got, err)
		}
	}
}
