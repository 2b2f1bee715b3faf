package sites

import (
	"net/http"
	"strings"
	"testing"

	"starling.dev/starling/kinds/site/routing"
)

func TestOnlyAHealthCheckTakesItsPath(t *testing.T) {
	all, shop := named("all", nil, to("/", "web")), named("shop", []string{"shop"}, to("/", "web"))
	f := newFront(t, all)
	isAnswered := func(host string) bool { return f.send("GET "+host+healthPath).Body.String() == "ok\n" }
	if isAnswered("192.0.2.9") {
		t.Error("the machine answers although no site has a health check")
	}

	shop.HealthCheck, shop.TLS.Secret, shop.Maintenance = true, "shop", &routing.Maintenance{}
	f.table.Store(newTable([]Site{all, shop}))
	for host, want := range map[string]bool{"shop": true, "": true, "192.0.2.9:80": true, "[2001:db8::9]": true, "blog": false} {
		if got := isAnswered(host); got != want {
			t.Errorf("the machine answers for the host %q: %t, want %t", host, got, want)
		}
	}
}

func TestAMachineOutOfServiceFailsItsCheckAndServes(t *testing.T) {
	shop := named("shop", []string{"shop"}, to("/", "web"))
	shop.HealthCheck = true
	f := newFront(t, shop)
	f.outOfService.Store(true)

	if got := f.send("OPTIONS " + healthPath).Code; got != http.StatusServiceUnavailable {
		t.Errorf("the check got %d, want 503", got)
	}
	visit := f.send("GET shop/")
	if !strings.HasPrefix(visit.Body.String(), "shop/") || visit.Header().Get("Connection") != "close" {
		t.Errorf("a visitor got %q with %v, want the pod's answer as the last of the connection", visit.Body, visit.Header())
	}
}
