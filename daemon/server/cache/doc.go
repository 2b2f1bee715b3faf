// Package cache keeps answers that are asked for often: [Objects] those about single objects, and [Slow] one that takes long.
package cache
