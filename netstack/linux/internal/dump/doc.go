// Package dump reads consistent lists from the kernel, while others change them.
package dump
