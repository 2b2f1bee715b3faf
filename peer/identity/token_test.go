package identity

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
)

func TestTokenRoundTrip(t *testing.T) {
	w := newWorld()
	for _, addresses := range [][]string{
		{"192.0.2.7:7946"},
		{"[2001:db8::7]:7946"},
		{"node-1.example.com:65535"},
		{"[fd00::1]:1", "10.0.0.1:7946", "m1:80"},
	} {
		token, err := NewToken(ClusterID{1, 2, 3}, addresses, w)
		must(t, err)
		for _, text := range []string{token.String(), " " + strings.ToUpper(token.String()) + "\n"} {
			got, err := ParseToken(text)
			must(t, err)
			if got.Cluster != token.Cluster || got.Seed != token.Seed || !slices.Equal(got.Addresses, addresses) {
				t.Fatalf("%s became %+v", text, got)
			}
		}
	}
}

func TestTokenAddressesRefused(t *testing.T) {
	for _, addresses := range [][]string{
		nil, {"10.0.0.1"}, {":7946"}, {"10.0.0.1:0"}, {"10.0.0.1:http"}, {"10.0.0.1:70000"}, {"[fe80::1%eth0]:1"},
		{"fd00::1:80"}, {strings.Repeat("a", 254) + ":1"}, slices.Repeat([]string{"m1:1"}, 9),
	} {
		if token, err := NewToken(ClusterID{}, addresses, newWorld()); CodeOf(err) != api.Invalid {
			t.Errorf("%q gave %v, error %v", addresses, token, err)
		}
	}
}

// TestTokenMistyped shows that a token is refused, with the right code, if any single character is
// altered, dropped, doubled or swapped.
func TestTokenMistyped(t *testing.T) {
	token, err := NewToken(ClusterID{9}, []string{"[fd00::1]:7946", "m1.example:7946"}, newWorld())
	must(t, err)
	text := token.String()
	letters := rapid.StringMatching(`[a-z2-7]`)
	rapid.Check(t, func(t *rapid.T) {
		at := rapid.IntRange(0, len(text)-1).Draw(t, "at")
		wrong := text
		switch rapid.SampledFrom([]string{"alter", "drop", "double", "swap", "cut"}).Draw(t, "how") {
		case "alter":
			wrong = text[:at] + letters.Draw(t, "letter") + text[at+1:]
		case "drop":
			wrong = text[:at] + text[at+1:]
		case "double":
			wrong = text[:at] + text[at:at+1] + text[at:]
		case "swap":
			if at > 0 {
				wrong = text[:at-1] + text[at:at+1] + text[at-1:at] + text[at+1:]
			}
		case "cut":
			wrong = text[:at]
		}
		if wrong == text {
			return
		}
		if got, err := ParseToken(wrong); CodeOf(err) != api.TokenInvalid {
			t.Fatalf("%s gave %+v, error %v", wrong, got, err)
		}
	})
}

func TestTokenMessages(t *testing.T) {
	token, err := NewToken(ClusterID{9}, []string{"m1:7946"}, newWorld())
	must(t, err)
	text := token.String()
	odd := tokenPrefix + "aaaaaaaa"
	for _, tc := range []struct{ text, want string }{
		{"", `begin with "st1-"`},
		{"hello", `begin with "st1-"`},
		{"st2-" + text[4:], `begin with "st1-"`},
		{text[:10] + "0" + text[11:], `character 11, '0', is not allowed`},
		{text[:10] + "é" + text[11:], "is not allowed"},
		{text[:len(text)-3], "incomplete"},
		{text[:10] + "\n" + text[10:], "incomplete or mistyped"},
		{odd, "checksum"},
		{tokenPrefix, "incomplete"},
		{tokenPrefix + strings.Repeat("a", 4000), "the maximum is"},
	} {
		if _, err := ParseToken(tc.text); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%.40q: %v; want %q", tc.text, err, tc.want)
		}
	}
}

func TestTheRetiredRootKeyCannotShowANewcomerAnotherHistory(t *testing.T) {
	w := twoMachines(t)
	rival, err := OpenLog(w.logs["m1"].Genesis(), w.logs["m1"].Since(0))
	must(t, err)
	_, err = rival.issue(w.key("root"), w.clock(), Admit{PublicKey: publicOf(w.key("m3")), Name: "m3"})
	must(t, err)

	open := func(invited string) error {
		must(t, w.invite("m1", "m1", invited, time.Hour))
		token, err := ParseToken(w.tokens[invited].String())
		must(t, err)
		_, err = Newcomer{Token: token, Key: w.key("m3")}.Open(Hello{Genesis: rival.Genesis()}, JoinReply{Records: rival.Since(0)})
		return err
	}

	must(t, open("before")) // the root key still counts, and older programs must be able to read the token
	_, err = w.logs["m1"].Lock(w.key("m1"), w.clock(), w.lockOf("alice"))
	must(t, err)
	if err := open("after"); api.CodeOf(err) != api.WrongCluster {
		t.Errorf("a history without the Lock gives %v", err)
	}

	_, err = w.join(joining{machine: "m3", token: "after", at: "m1"})
	must(t, err)
}
