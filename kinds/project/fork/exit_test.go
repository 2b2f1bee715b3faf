package fork

import (
	"net/netip"
	"testing"
)

func TestParseExit(t *testing.T) {
	for text, want := range map[string]Exit{
		"API.example.com:443": {Host: "api.example.com", Port: 443},
		"*.example.com":       {Host: "*.example.com"},
		"project/mail:25":     {Project: "mail", Port: 25},
		"203.0.113.7":         {Range: netip.MustParsePrefix("203.0.113.7/32")},
		"203.0.113.0/24:80":   {Range: netip.MustParsePrefix("203.0.113.0/24"), Port: 80},
		"[2001:db8::1]:443":   {Range: netip.MustParsePrefix("2001:db8::1/128"), Port: 443},
		"2001:db8::/32":       {Range: netip.MustParsePrefix("2001:db8::/32")},
	} {
		want.Text = text
		if got, err := ParseExit(text); got != want || err != nil {
			t.Errorf("%s: got %+v, %v; want %+v", text, got, err, want)
		}
	}

	for _, text := range []string{
		"", "db", "project/", "project/A B", "example.com:0", "example.com:65536", "example.com:https", "https://example.com",
		"203.0.113.300", "203.0.113.0/33", "a.*.com",
	} {
		if got, err := ParseExit(text); err == nil {
			t.Errorf("%q is taken for %+v", text, got)
		}
	}
}
