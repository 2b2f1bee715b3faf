package config

import (
	"slices"
	"testing"
)

func TestAttributesSurviveTheirText(t *testing.T) {
	lines := []string{"0750 999:998 ./", "0600 1000:1000 a key", "0777 0:0 current -> ../a -> b/", "1777 0:0 sub/spool/", "3775 0:8 team/"}
	all, err := ParseAttributes(lines)
	if got := FormatAttributes(all); err != nil || !slices.Equal(got, lines) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestBadAttributesAreRefused(t *testing.T) {
	for _, line := range []string{
		"key", "0600 root:root key", "4755 0:0 a", "0600 0:0 ../a", "0600 0:0 /a", "0600 0:0 .", "0777 0:0 . -> /", "0777 0:0 a -> ",
		"2755 0:0 a", "4755 0:0 a/",
	} {
		if _, err := ParseAttributes([]string{line}); err == nil {
			t.Errorf("%q was accepted", line)
		}
	}
}
