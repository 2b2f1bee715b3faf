package mask

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const password = `Zq7/k+"9 x&W<2>?~Lp`

func must(t *testing.T, values ...string) Mask {
	t.Helper()
	m, ok := New(values...)
	if !ok {
		t.Fatalf("no mask for %q", values)
	}
	return m
}

func TestValuesAreMasked(t *testing.T) {
	m := must(t, password, "first-shared", "shared-second", "-----KEY-----\nMIIEvQIBADAN\nx9=\n", "")
	for _, tt := range []struct{ what, text, want string }{
		{"no value", "connection refused\r\n", "connection refused\r\n"},
		{"no output", "", ""},
		{"twice", "a " + password + " b " + password, "a *** b ***"},
		{"overlapping values", "(first-shared-second)", "(***)"},
		{"shortened by the program", "(" + password[:8] + "...)", "(***...)"},
		{"in a query", "?p=" + url.QueryEscape(password) + "&", "?p=***&"},
		{"in a URL", "db://" + url.UserPassword("u", password).String() + "@db", "db://u:***@db"},
		{"quoted", fmt.Sprintf("%q", password), `"***"`},
		{"in JSON", `"Zq7/k+\"9 x\u0026W\u003c2\u003e?~Lp"`, `"***"`},
		{"hexadecimal", fmt.Sprintf("(%X)", password), "(***)"},
		{"base64", "(" + base64.RawURLEncoding.EncodeToString([]byte(password)) + ")", "(***)"},
		{"several lines", "key:\n-----KEY-----\r\nMIIEvQIBADAN\r\nx9=\nend", "key:\n***\nend"},
		{"several lines with prefixes", "> MIIEvQIBADAN\n> x9=", "> ***\n> ***"},
		{"wrapped", "(first-sha\nred)", "(***)"},
	} {
		if got := m.Tail(tt.text, false); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.what, got, tt.want)
		}
	}
}

func TestBase64IsMaskedAtEveryOffset(t *testing.T) {
	for _, user := range []string{"ab:", "abc:", "abcd:"} {
		got := must(t, password).Tail(base64.StdEncoding.EncodeToString([]byte(user+password+"\n")), false)
		before, after, _ := strings.Cut(got, Text)
		if len(before) > (len(user)*8+5)/6 || len(strings.TrimRight(after, "=")) > 3 {
			t.Errorf("after %q: %q", user, got)
		}
	}
}

func TestNothingRemainsOfACutValue(t *testing.T) {
	m, filler := must(t, password), strings.Repeat(".", longLine)
	for i := 1; i < len(password); i++ {
		got := m.Lines([]string{filler + password[:i], "no", password[i:] + filler})
		got = append(got, m.Tail(password[i:]+filler, true), m.Line(password[:i], false, true), m.Line(password[i:], true, false))
		for j := range got {
			got[j] = strings.Trim(got[j], ".*")
		}
		if !slices.Equal(got, []string{"", "no", "", "", "", ""}) {
			t.Errorf("cut at %d: %q", i, got)
		}
	}
}

func TestShortValuesHaveNoMask(t *testing.T) {
	for _, value := range []string{"alice", "1234567\n"} {
		if _, ok := New(password, value); ok {
			t.Errorf("there is a mask for %.20q", value)
		}
	}
}

func TestTheWordsOfPEMLabelsAreNoSecret(t *testing.T) {
	m, _ := New("-----BEGIN PRIVATE KEY-----\nMIIEvQIBADANBg\n-----END PRIVATE KEY-----\n-----BEGIN CERTIFICATE-----\n",
		"-----BEGIN SWORDFISH-----")
	const words = "SSL_CTX_use_PrivateKey failed: x509 certificate routines:"
	if got := m.Tail(words+"MIIEvQIBADANBg,BEGIN SWORDFISH-----", false); got != words+"***,***" {
		t.Errorf("got %q", got)
	}
}

func TestWordsOfACredentialStayInOtherLines(t *testing.T) {
	m := must(t, "production-postgres-2027", "12345678")
	const line = "production: postgres is ready since 2027, 1234567"
	if got := m.Line(line+" production-postgres-2027 12345678", false, false); got != line+" *** ***" {
		t.Errorf("got %q", got)
	}
}

func TestEachLineOfALongCredentialIsMasked(t *testing.T) {
	var lines []string
	for i := range 40 {
		lines = append(lines, fmt.Sprintf("%x", sha256.Sum256([]byte{byte(i)})))
	}
	key, repeated := strings.Join(lines, "\n"), strings.Repeat("ab", 2000)
	m := must(t, key, repeated)

	escaped := strconv.Quote(key)
	for _, line := range append(lines, escaped[1:len(escaped)-1], repeated) {
		if got := m.Line("<"+line+">", false, false); got != "<***>" {
			t.Errorf("got %.80q", got)
		}
	}
}

func BenchmarkLine(b *testing.B) {
	var credentials []string
	for i := range 100 {
		credentials = append(credentials, fmt.Sprintf("%.16x", sha256.Sum256([]byte{byte(i)})))
	}
	m, _ := New(credentials...)

	const line = `192.0.2.7 - - [05/Jan/2027:21:29:39 +0000] "GET /orders/4711?page=2 HTTP/1.1" 200 5120 "-" "Mozilla/5.0"`
	b.SetBytes(int64(len(line)))
	for b.Loop() {
		m.Line(line, false, false)
	}
}
