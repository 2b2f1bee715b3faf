package hostname

import "testing"

func TestAllSpellingsOfAHostAreOne(t *testing.T) {
	for _, c := range []struct{ typed, canonical, unicode string }{
		{"Shop.Example.", "shop.example", "shop.example"},
		{"bücher.example", "xn--bcher-kva.example", "bücher.example"},
		{"BÜCHER.example.", "xn--bcher-kva.example", "bücher.example"},
		{"bu\u0308cher\u3002example\u3002", "xn--bcher-kva.example", "bücher.example"},
		{"XN--BCHER-KVA.example", "xn--bcher-kva.example", "bücher.example"},
		{"*.bücher.example", "*.xn--bcher-kva.example", "*.bücher.example"},
		{"ab--c.bücher.example", "ab--c.xn--bcher-kva.example", "ab--c.bücher.example"},
		{"straße.example", "xn--strae-oqa.example", "straße.example"},
		{"пример.рф", "xn--e1afmkfd.xn--p1ai", "пример.рф"},
		{"xn--0.example", "xn--0.example", "xn--0.example"},
		{"xn--shop-.example", "xn--shop-.example", "xn--shop-.example"}, // it must not pass for shop.example
		{"No Host", "no host", "no host"},
		{"", "", ""},
	} {
		if got := Canonical(c.typed); got != c.canonical {
			t.Errorf("Canonical(%q) is %q, want %q", c.typed, got, c.canonical)
		}
		if got := Unicode(c.canonical); got != c.unicode {
			t.Errorf("Unicode(%q) is %q, want %q", c.canonical, got, c.unicode)
		}
	}
}

func TestOnlyTheHostOfAURLChanges(t *testing.T) {
	for text, want := range map[string]string{
		"https://Bücher.example:8443/Bücher.example": "https://xn--bcher-kva.example:8443/Bücher.example",
		"http://[2001:db8::1]:80/A":                  "http://[2001:db8::1]:80/A",
		"/Bücher":                                    "/Bücher",
		"*":                                          "*",
	} {
		if got := CanonicalURL(text); got != want {
			t.Errorf("%s becomes %s, want %s", text, got, want)
		}
	}
}
