package dns

import (
	"net"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"starling.dev/starling/netstack/service"
)

func TestPodUsesItsOwnNameServers(t *testing.T) {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	go dns.ActivateAndServe(nil, conn, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) { w.WriteMsg(new(dns.Msg).SetRcode(q, dns.RcodeNameError)) }))
	d := service.NewDirectory()
	d.Update(service.Change{Pods: []service.Pod{{Address: addr("11"), Nameservers: []string{"127.0.0.1"}}}})
	port := conn.LocalAddr().(*net.UDPAddr).AddrPort().Port()
	s := Server{cfg: Config{Directory: d, Port: port, Translated: func(string) bool { return false }}}
	if m, err := s.forward(t.Context(), addr("11"), new(dns.Msg).SetQuestion("example.com.", dns.TypeA)); err != nil || m.Rcode != dns.RcodeNameError {
		t.Errorf("got %v, %v", m, err)
	}
}

func TestBareNamesLeadToThePodsOwnNamespace(t *testing.T) {
	z := zone{directory: directory(true)}
	s := Server{zone: z, cfg: Config{Cluster: clusterPrefix}}
	if got := show(s.respond(t.Context(), addr("11"), new(dns.Msg).SetQuestion("Db.", dns.TypeAAAA))); !strings.HasPrefix(got, "NOERROR; Db. ") || !strings.HasSuffix(got, "::5:2") {
		t.Error(got)
	}
	for name, namespace := range map[string]string{"db.": "default", "nas.": "shop", "db.com.": "shop"} {
		if m := z.answerShort(new(dns.Msg).SetQuestion(name, dns.TypeAAAA), namespace); m != nil {
			t.Errorf("%s in %s: %s", name, namespace, show(m))
		}
	}
}
