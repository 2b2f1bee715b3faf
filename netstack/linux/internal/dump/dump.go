package dump

import (
	"errors"
	"syscall"
)

// attempts bounds the work on a list that never stops changing.
const attempts = 100

// Consistent returns the result of a netlink dump. The kernel marks a dump as interrupted if its list changed meanwhile, and expects
// the caller to ask again. For nftables, a change of any table counts, also one of another program.
func Consistent[T any](list func() ([]T, error)) ([]T, error) {
	for attempt := 1; ; attempt++ {
		got, err := list()
		if !errors.Is(err, syscall.EINTR) || attempt == attempts {
			return got, err
		}
	}
}
