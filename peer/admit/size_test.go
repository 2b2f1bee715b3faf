package admit

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

func TestAnEditThatCannotFitIsRefusedWithItsLimit(t *testing.T) {
	values := func(count, length int) peer.Edit {
		e := peer.Edit{Key: secret.Key("shop", "db"), Fields: api.Fields{}}
		for n := range count {
			e.Fields[api.Child(secret.Values, fmt.Sprintf("K%05d", n))] = api.Str(strings.Repeat("v", length))
		}
		return e
	}
	config := func(text string) peer.Edit {
		return peer.Edit{Key: api.Key{Kind: "Config", Namespace: "shop", Name: "a"}, Fields: api.Fields{"spec.files.a": text}}
	}

	for name, tt := range map[string]struct {
		edit peer.Edit
		want string
	}{
		"the most values":   {values(1110, 1), ""},
		"one more":          {values(1111, 1), "1111 values, and the limit with such names is 1110"},
		"the largest value": {values(1, secret.MaxValue), ""},
		"escaped text":      {config(`"` + strings.Repeat(`\u0041`, 60_000) + `"`), ""},
		"a large config":    {config(api.Str(strings.Repeat("a", 1<<20))), "limit of 65536 bytes"},
	} {
		if err := CheckSize(tt.edit); (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: got %v, want %q", name, err, tt.want)
		}
	}
}
