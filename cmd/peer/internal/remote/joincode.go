package remote

import (
	"errors"
	"strings"
)

// joinError is a failure of `peer join` on a host, with the code that it has printed.
type joinError struct {
	error
	code string
}

func (e joinError) Unwrap() error { return e.error }

// withJoinCode adds the code in the output of `peer join` to its error, which may be nil.
func withJoinCode(out string, err error) error {
	if err == nil {
		return nil
	}

	lines := strings.Split(strings.TrimSpace(out), "\n") // a login script may have printed some
	code, hasCode := strings.CutPrefix(lines[len(lines)-1], "code: ")
	if !hasCode {
		return err
	}
	return joinError{err, code}
}

// joinCodeOf returns the code of a failed join, or "".
func joinCodeOf(err error) string {
	if failed := (joinError{}); errors.As(err, &failed) {
		return failed.code
	}
	return ""
}
