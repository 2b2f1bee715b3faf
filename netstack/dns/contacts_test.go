package dns

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestServersThatAPodHasLookedUp(t *testing.T) {
	for queries, want := range map[string]string{
		"web":                              "web.shop",
		"web.shop.svc.cluster":             "web.shop",
		"none web":                         "none.shop web.shop",
		"deleted.shop.svc.cluster deleted": "deleted.shop",
		"web.com.shop.svc.cluster web.com": "",
		"web1.shop.pod.cluster":            "",
	} {
		s := newServer(t, nil)
		for name := range strings.FieldsSeq(queries) {
			q := question(name + " AAAA")
			s.noteAnswer(addr("12"), q, s.respond(t.Context(), addr("12"), q), time.Unix(1e9, 0))
		}

		var got []string
		for _, c := range s.Contacts() {
			got = append(got, c.Server.Name+"."+c.Server.Namespace)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %v, want %q", queries, got, want)
		}
	}
}

func TestAPodsContactsAreBounded(t *testing.T) {
	s := newServer(t, nil)
	for i := range 3 * keptContacts {
		q := question(fmt.Sprintf("name%d AAAA", i))
		if i == 0 {
			q = question("web AAAA")
		}
		s.noteAnswer(addr("12"), q, s.respond(t.Context(), addr("12"), q), time.Unix(int64(i), 0))
	}
	if got := s.Contacts(); len(got) != keptContacts || got[len(got)-1].Server.Name != "web" {
		t.Errorf("it keeps %v, want %d names with the one that exists", got, keptContacts)
	}
}
