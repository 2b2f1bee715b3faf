package service

import (
	"fmt"
	"net/netip"
	"testing"
)

func TestASiteReachesAnyPortOfAServiceThatDeclaresNone(t *testing.T) {
	s := Service{Endpoints: []Endpoint{{Address: netip.MustParseAddr("fd00::1")}}}
	if got := fmt.Sprint(s.ForSite("80").SiteTargets(0)); got != "[[fd00::1]:80]" || s.Endpoints[0].Ports != nil {
		t.Errorf("got %s, and the service became %v", got, s)
	}
	if ports := s.ForSite("http").Ports; len(ports) > 0 {
		t.Errorf("a name has become the port %v", ports)
	}

	s.Ports = []Port{{Name: "admin", Port: 9000}}
	if ports := s.ForSite("80").Ports; len(ports) != 1 || ports[0].Port != 9000 {
		t.Errorf("a service with a port has %v", ports)
	}
}
