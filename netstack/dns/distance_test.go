package dns

import (
	"net/netip"
	"testing"

	"github.com/miekg/dns"

	"starling.dev/starling/netstack/service"
)

func TestANameWithoutAddressListsNearPodsFirst(t *testing.T) {
	s := service.Service{Endpoints: []service.Endpoint{
		{Address: addr("2:1"), Far: true}, {Address: addr("1:1")}, {Address: addr("2:2"), Far: true},
	}}
	for range 20 {
		records := zone{directory: service.NewDirectory()}.serviceAddresses(s, question("heads AAAA").Question[0])
		if len(records) != 3 || netip.AddrFrom16([16]byte(records[0].(*dns.AAAA).AAAA)) != addr("1:1") {
			t.Fatalf("got %v", records)
		}
	}
}
