package acme

import (
	"context"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/acme/acmetest"
	"starling.dev/starling/kinds/host"
)

// secret holds values or errors.
type secret struct {
	sync.Map
	full bool // it can't store a certificate
}

func (s *secret) Get(_ context.Context, _ api.Key, name string) (string, error) {
	v, _ := s.Load(name)
	value, _ := v.(string)
	err, _ := v.(error)
	return value, err
}

func (s *secret) Set(_ context.Context, _ api.Key, values map[string]string) error {
	if s.full && values[host.ValuePEM] != "" {
		return syscall.ENOSPC
	}
	for name, v := range values {
		s.Store(name, v)
	}
	return nil
}

func TestOrdersOnlyWhenItMust(t *testing.T) {
	s := new(secret)
	value := func(name string) any { v, _ := s.Load(name); return v }
	authority := acmetest.New(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s.%s", path.Base(r.URL.Path), value(host.ValueThumbprint))
	}))
	server := httptest.NewTLSServer(authority)
	defer server.Close()
	want := host.Certificate{Hosts: []string{"a.example"}, Email: "a@example.com", Directory: server.URL + "/directory", Trust: t.TempDir() + "/root"}
	if err := os.WriteFile(want.Trust, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	var age, skew int // in days; the age is that of the old certificate
	c := Client{Secrets: s, Unstored: new(sync.Map), MachineKey: []byte("m1"), Servers: func() []netip.AddrPort { return nil }, Now: func() time.Time {
		defer func() { age = 0 }()
		return time.Now().AddDate(0, 0, age+skew)
	}}
	for _, step := range []struct {
		name   string
		change func()
		orders int64
		fails  string
	}{
		{"the first", func() {}, 1, ""},
		{"another machine", func() { c.MachineKey = []byte("m2") }, 0, ""},
		{"after 59 days", func() { age = 59 }, 0, ""},
		{"after 61 days", func() { age = 61 }, 1, ""},
		{"one more host", func() { want.Hosts = []string{"a.example", "b.example"} }, 1, ""},
		{"another directory", func() { want.Directory += "?2" }, 1, ""},
		{"a host without an address", func() { want.Hosts = []string{"nowhere.example"} }, 1, "the authority answers: "},
		{"fewer hosts", func() { want.Hosts = []string{"b.example"} }, 0, ""},
		{"a full disk", func() { want.Hosts, s.full = []string{"c.example"}, true }, 1, "no space"},
		{"a disk that is still full", func() {}, 0, "no space"},
		{"a disk with room again", func() { s.full = false }, 0, ""},
		{"a full disk again", func() { want.Hosts, s.full = []string{"d.example"}, true }, 1, "no space"},
		{"room, when the kept certificate has expired", func() { s.full, skew = false, 100 }, 1, "clock"},
		{"a wrong clock", func() { skew = 100 }, 1, "clock"},
		{"a value that has not arrived", func() { s.Store(host.ValuePEM, os.ErrNotExist) }, 0, "not exist"},
	} {
		waiting := s.full
		step.change()
		before := value(host.ValuePEM)
		_, err := c.Certify(t.Context(), want)
		if n := authority.Orders.Swap(0); n != step.orders || (err == nil) != (step.fails == "") || !strings.Contains(fmt.Sprint(err), step.fails) {
			t.Fatalf("%s: %d orders, %v", step.name, n, err)
		}
		if replaced := value(host.ValuePEM) != before; replaced != ((step.orders > 0 || waiting) && err == nil) || replaced && value(host.ValueThumbprint) != "" {
			t.Errorf("%s: replaced: %v, thumbprint: %q", step.name, replaced, value(host.ValueThumbprint))
		}
	}
}
