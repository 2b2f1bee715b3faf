package kinds

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func withShare(restarts int64) api.Fields {
	return api.Fields{
		"spec.containers.app.image": `"localhost/hello:1"`, "lifecycle.restart": api.Int(restarts),
		"spec.containers.app.mounts.m.path": `"/m"`, "spec.containers.app.mounts.m.share": `"nfs://nas/srv"`,
	}
}

func TestNoContainerStartsWithoutItsShare(t *testing.T) {
	l := newLife(t, "Pod", withShare(0))
	l.host.Fails["shares"] = errors.New("the server is down")
	e := l.settle()

	chain := l.g.Explain(&e)
	if cause := chain[len(chain)-1].Message; len(l.host.Specs) > 0 || !strings.Contains(cause, "nfs://nas/srv: the server is down") {
		t.Errorf("the containers are %v, and the cause is %q", l.host.Specs, cause)
	}
}

func TestRestartMountsAShareAgain(t *testing.T) {
	l := newLife(t, "Pod", withShare(0))
	l.settle()
	before := slices.Clone(l.host.Mounted)

	l.edit(withShare(1))
	if e := l.settle(); e.Verdict != lifecycle.Converged || len(before) != 1 || len(l.host.Mounted) != 1 || l.host.Mounted[0] == before[0] {
		t.Fatalf("it is %s with the mounts %v, after %v", e.Verdict, l.host.Mounted, before)
	}
	if got := l.host.Specs[0].Mounts; len(got) != 1 || got[0].Source != "/shares/"+l.host.Mounted[0] || !got[0].Foreign {
		t.Errorf("the container mounts %v", got)
	}
}
