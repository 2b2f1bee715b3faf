//go:build system

package e2e

import (
	"net/netip"
	"testing"
	"time"
)

// inPlaces starts a lab for one test, with a layout such as lab.DefaultPlaces or "rented:2,home:2,cloud", and the
// round trip between its places. Machines are numbered in the order of the layout. Only m1 has helloImage. The flags go
// to `peer lab up`.
//
// Cause faults by the methods of its lab: Kill, Start, Partition, Heal, Forget, Renumber.
func inPlaces(t testing.TB, layout string, delay time.Duration, flags ...string) *cluster {
	t.Helper()
	places, _ := newLab(t, built.peer, 0)
	up := append([]string{"lab", "up", "--name", labName, "--places", layout, "--delay", delay.String()}, flags...)
	err := places.command(t.Context(), up...)
	places.reopen(t) // also after a failure, so that the cleanup finds all of the lab
	if err != nil {
		t.Fatal(err)
	}

	places.must(t, 1, "image", "load", "-f", places.archive(helloImage))
	return places
}

// public returns the address at which other places see machine n.
func (c *cluster) public(t testing.TB, n int) netip.Addr {
	t.Helper()
	addr, err := c.lab.Public(n)
	if err != nil {
		t.Fatal(err)
	}
	return addr
}
