package api

import (
	"testing"
)

func TestAdviceSplitsACommandLine(t *testing.T) {
	for _, c := range []struct{ path, line, want string }{
		{"spec.command", "/bin/hello --lines 1", `["/bin/hello", "--lines", "1"]`},
		{"spec.command", `echo 'a b' "c"`, `["echo", "a b", "c"]`},
		{"spec.exec", "a | b", `["sh", "-c", "a | b"]`},
		{"spec.args", "--name='a b'", "each argument as an item of the list"},
		{"spec.hosts", "a b", `["a b"]`},
	} {
		if got := asList(&Field{Path: c.path}, Str(c.line)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
