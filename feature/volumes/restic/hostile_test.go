package restic

import "testing"

func TestServerCannotControlTheTerminal(t *testing.T) {
	if got := (Repository{Secret: map[string]string{"key": "open sesame"}}).redact("no\x1b[2J\nopen sesame\a"); got != "no [2J (secret)" {
		t.Errorf("got %q", got)
	}
}
