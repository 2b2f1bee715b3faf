package allow

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func TestRangeOpensEachPortOnce(t *testing.T) {
	f := api.Fields{
		"spec.ports.a.protocol": `"udp"`, "spec.ports.a.port": "65533", "spec.ports.a.lastPort": "65535",
		"spec.ports.b.protocol": `"udp"`, "spec.ports.b.port": "65534",
		"spec.ports.c.protocol": `"tcp"`, "spec.ports.c.port": "80",
	}
	if got := fmt.Sprint(Entry(&lifecycle.Object{Fields: f}).Ports); got != "[{tcp 80} {udp 65533} {udp 65534} {udp 65535}]" {
		t.Errorf("open are %s", got)
	}

	f["spec.ports.c.lastPort"] = "79"
	var refused []string
	rules(nil, f, func(path, _ string, _ ...any) { refused = append(refused, path) })
	if fmt.Sprint(refused) != "[spec.ports.c.lastPort]" {
		t.Errorf("refused are %v", refused)
	}
}

func TestMistakesInALimitAreRefused(t *testing.T) {
	for _, tt := range []struct {
		fields api.Fields
		want   string
	}{
		{api.Fields{fieldOutside: api.List("192.0.2.7", "0.0.0.0/0", "2001:db8::/32"), fieldExcept: api.List("::1")}, ""},
		{api.Fields{fieldOutside: "[]"}, ""},
		{api.Fields{fieldOutside: api.List("example.com")}, "neither an IP address nor a range"},
		{api.Fields{fieldOutside: api.List("fe80::1%eth0")}, "neither an IP address nor a range"},
		{api.Fields{fieldOutside: api.List("10.1.2.3/8")}, "write 10.0.0.0/8, or 10.1.2.3"},
		{api.Fields{fieldOutside: "[]", fieldExcept: api.List("::ffff:192.0.2.7")}, "as in 192.0.2.7"},
		{api.Fields{fieldExcept: api.List("192.0.2.7")}, "add to.outside"},
		{api.Fields{fieldOutside: "[]", "spec.to.labels.app": `"db"`}, "one Allow for each"},
		{api.Fields{fieldOutside: "[]", "spec.from.namespace": `"*"`}, "its own namespace"},
	} {
		got := ""
		rules(nil, tt.fields, func(_, format string, args ...any) { got += fmt.Sprintf(format, args...) })
		if !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%v is refused with %q, want %q", tt.fields, got, tt.want)
		}
	}
}
