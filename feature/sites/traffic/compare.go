package traffic

import "math"

const (
	// Enough is the number of requests that each side of a comparison needs.
	Enough = 200
	// significance is the chance that one comparison blames a side that is no worse. It is small because a rollout that stays at a
	// percentage is compared again every few seconds.
	significance = 1e-6
	// With many requests, any difference is significant. It must also be this large, in the rates and in the odds of a failure.
	leastDifference, leastOddsRatio = 0.01, 2
)

// FailsClearlyMore reports whether requests have failed more often than those of a baseline, by more than chance and by enough to
// matter.
func FailsClearlyMore(c, baseline Counts) bool {
	p, q := c.ErrorRate(), baseline.ErrorRate()
	if c.Requests < Enough || baseline.Requests < Enough || p-q < leastDifference || p*(1-q) < leastOddsRatio*q*(1-p) {
		return false
	}
	return fisher(c, baseline) < significance
}

// fisher returns the one-sided p-value of Fisher's exact test: the chance that c gets at least its failures if those of both sides are
// spread over all requests at random. c must have the higher error rate, so that the terms of the sum fall.
func fisher(c, baseline Counts) (p float64) {
	failed := c.Failed + baseline.Failed
	all := logChoose(c.Requests+baseline.Requests, failed)

	for k := c.Failed; k <= min(failed, c.Requests); k++ {
		term := math.Exp(logChoose(c.Requests, k) + logChoose(baseline.Requests, failed-k) - all)
		p += term
		if term <= p*1e-12 {
			break
		}
	}
	return p
}

// logChoose returns the logarithm of the number of ways to choose k of n things.
func logChoose(n, k int64) float64 {
	logFactorial := func(x int64) float64 {
		v, _ := math.Lgamma(float64(x) + 1)
		return v
	}
	return logFactorial(n) - logFactorial(k) - logFactorial(n-k)
}
