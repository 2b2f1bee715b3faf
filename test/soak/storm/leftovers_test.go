package main

import "testing"

func TestAValueUnderAMaskIsNoAddress(t *testing.T) {
	const rule = "ip6 saddr & ffff:ffff:ffff::ffff:ffff == fd9b:605f:3cc9::2 ip6 daddr fd9b:605f:3cc9::7 accept"
	if got, want := withoutMasks(rule), "ip6 saddr  ip6 daddr fd9b:605f:3cc9::7 accept"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
