package allow

import (
	"fmt"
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
