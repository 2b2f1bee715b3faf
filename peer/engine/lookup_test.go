package engine

import (
	"fmt"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
)

func siteWithHost(name, host string) string {
	return fmt.Sprintf("{kind: Site, name: %s, spec: {hosts: [%s.test], to: 'web:http'}}", name, host)
}

const webService = "{kind: Service, name: web, spec: {select: {app: web}, ports: {http: {port: 80}}}}"

func TestAnAddedSiteWakesNoOtherSite(t *testing.T) {
	for _, sites := range []int{5, 50} {
		e := alone(t)
		e.apply(t, webService)
		for i := range sites {
			e.apply(t, siteWithHost(fmt.Sprint("s", i), fmt.Sprint("h", i)))
		}
		e.Settle()

		e.apply(t, siteWithHost("new", "new"))
		if due := e.Due(); len(due) != 1 {
			t.Errorf("beside %d sites, these are due: %v", sites, due)
		}
	}
}

// Two parts of a cluster can give one host to two sites.
func TestASiteNoticesThatItsHostIsTakenAndFreed(t *testing.T) {
	e := alone(t)
	e.apply(t, webService)
	second := e.apply(t, siteWithHost("b", "shop"))
	e.Settle()

	first := e.apply(t, siteWithHost("a", "shop"))
	e.Settle()
	if r := second.snap().Results["routes"]; r.Code != api.HostTaken {
		t.Fatalf("its host is taken, and its result is %+v", r)
	}

	o, _ := e.table.Live(first.ref)
	deletion := []crdt.Op{{Kind: crdt.OpDelete}}
	e.Record(crdt.Change{Object: first.ref, Incarnation: o.ID(), Parents: o.Heads(), Author: "user:alice", Ops: deletion})
	e.Settle()
	if second.verdict != lifecycle.Converged {
		t.Errorf("its host is free, and it is %s", second.verdict)
	}
}
