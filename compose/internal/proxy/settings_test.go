package proxy

import "testing"

func TestARepeatedFlagLosesNoMiddleware(t *testing.T) {
	const name = "entrypoints.web.http.middlewares"
	if got := parseFlags([]string{"--" + name + "=staff", "--" + name + "=zip"})[name]; got != "staff,zip" {
		t.Errorf("got %q, want both", got)
	}
}
