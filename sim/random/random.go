package random

import (
	"hash/fnv"
	"math"
	"math/rand/v2"
	"time"
)

// Source is one stream of random numbers. Each concern has its own, so that disabling one feature
// does not change the numbers of the others.
type Source struct{ *rand.Rand }

// New returns the stream of a seed for one concern.
func New(seed uint64, concern string) Source {
	h := fnv.New64a()
	h.Write([]byte(concern)) // never fails
	return Source{rand.New(rand.NewPCG(seed, h.Sum64()))}
}

// Chance returns true with probability p.
func (s Source) Chance(p float64) bool { return p > 0 && s.Float64() < p }

// Between returns a uniformly distributed duration in the range, or from if the range is empty.
func (s Source) Between(from, to time.Duration) time.Duration {
	if to <= from {
		return from
	}
	return from + time.Duration(s.Int64N(int64(to-from)))
}

// About returns an exponentially distributed duration, limited to ten times the mean.
func (s Source) About(mean time.Duration) time.Duration {
	return time.Duration(float64(mean) * math.Min(s.ExpFloat64(), 10))
}

// Pick returns a random element of a list that is not empty.
func Pick[T any](s Source, list []T) T { return list[s.IntN(len(list))] }
