package checks

import (
	"strings"
	"testing"
	"time"
)

func TestAnExcerptHasTheErrorsBeforeTheLastLines(t *testing.T) {
	for output, want := range map[string]string{
		"a":                             "a",
		"ERROR at pg://u:pw@db|b|c":     "b|c",
		"a|b|c":                         "b|c",
		"ERROR no table|b|c":            "ERROR no table|b|c",
		"ERROR try 1|ERROR try 2|c":     "ERROR try 2|c",
		"ERROR at /x?t=s|a|b|FATAL end": "ERROR at /x?...|...|b|FATAL end",
		"Traceback (|KeyError: x|a|b|c": "KeyError: x|...|b|c",
	} {
		if got := strings.Join(Excerpt(strings.Split(output, "|"), 2), "|"); got != want {
			t.Errorf("%s: got %s, want %s", output, got, want)
		}
	}
}

func TestTheQuoteOfAnErrorNamesItsServer(t *testing.T) {
	const bare = "ConnectionRefusedError: [Errno 111] Connection refused"
	const long = "urllib3.exceptions.MaxRetryError: HTTPConnectionPool(host='host.docker.internal', port=11434): Max retries exceeded " +
		"with url: / (Caused by NewConnectionError('<urllib3.connection.HTTPConnection object at 0x7faab7899d10>: " +
		"Failed to establish a new connection: [Errno 111] Connection refused'))"

	for line, want := range map[string]string{
		long:                                    "host='host.docker.internal', port=11434",
		"dial db:5432: connection refused":      "db:5432",
		"main.go:42: connection refused":        bare,
		"pg://u:pw@db:5432: connection refused": bare,
	} {
		k := newTalker(time.Hour)
		k.Setup.ExtraHosts = map[string][]string{"host.docker.internal": {"machine"}}
		f := k.says(3, bare, line)[0]
		if !strings.Contains(f.GetRule(), want) || strings.Contains(f.GetRemedy(), "loopback") != (line == long) {
			t.Errorf("got %v, want %q", f, want)
		}

		k.pass(2 * requote)
		if got := k.says(1, bare)[0].GetRule(); !strings.Contains(got, want) {
			t.Errorf("in the middle of the next error: %s", got)
		}
		if got := k.says(2*chainLines, bare)[0].GetRule(); !strings.Contains(got, bare) {
			t.Errorf("after the line has stopped: %s", got)
		}
	}
}
