package netutil

import (
	"errors"
	"slices"
	"syscall"
)

// AllRefused reports whether each attempt in a joined error has met a closed port.
func AllRefused(err error) bool {
	var joined interface{ Unwrap() []error }
	if errors.As(err, &joined) {
		return !slices.ContainsFunc(joined.Unwrap(), func(one error) bool { return !AllRefused(one) })
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
