package compose

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
)

func TestLongRunsOfPortsBecomeRanges(t *testing.T) {
	converts(t, `a: {image: a, ports: ["10000-14000:10000-14000/udp", "10000-10200:10000-10200", "30000-30200:2000-2200", "80-81:80-81"]}`,
		map[string]string{
			"Deployment/a spec.network.portRanges":              `["10000-14000","30000-30200:2000-2200"]`,
			"Deployment/a spec.network.publish":                 "true",
			"Deployment/a spec.containers.app.hostPorts.p81":    "81",
			"Deployment/a spec.containers.app.hostPorts.p10000": "",
		})
}

func TestPortsThatSurpriseGetANote(t *testing.T) {
	for ports, want := range map[string]string{
		`"51820:51820/udp"`: `a can't run on a machine where the cluster's tunnel has port 51820, as it does by default; ` +
			`publish another port, as in "51830:51820"`,
		`"7946:80", "7946:80/udp"`: `a can't run on a machine where the cluster's peer has port 7946, as it does by default; ` +
			`publish another port, as in "7956:80"`,
		`"51800-51999:51800-51999", "51800-51999:51800-51999/udp"`: "the range of a leaves out port 51820, which is for the cluster's tunnel",
		`"10000-10200:10000-10200/udp"`:                            "",
		`"51821:51820/udp"`:                                        "",
	} {
		p := converts(t, "a: {image: a, ports: ["+ports+"]}", nil)
		if got := strings.Join(p.Notes, "\n"); got != want {
			t.Errorf("%s:\n got %s\nwant %s", ports, got, want)
		}
	}
}

func TestPortsThatCannotWorkAreRefused(t *testing.T) {
	for services, want := range map[string]string{
		`a: {image: a, ports: ["1100:80"]}, b: {image: a, ports: ["1000-1200:1000-1200"]}`:                       "1100 leads to port 80 of a",
		`a: {image: a, ports: ["1000-1200:1000-1200"]}, b: {image: a, ports: ["1100:80"]}`:                       "1100 leads to a range of a",
		"a: {image: a, ports: ['8080:80'], volumes: ['html:/html'], deploy: {replicas: 2}}}\nvolumes: {html: {}": "and a Site",
	} {
		if _, err := read(t, services, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", services, err, want)
		}
	}
	converts(t, `a: {image: a, ports: ["8080:80"], volumes: [/cache], deploy: {replicas: 2}}`, nil)
}

func TestMalformedPortsAreRefused(t *testing.T) {
	for port, want := range map[string]string{
		`"10000-12000"`:                     "name both sides of a long range",
		`{target: 80, published: abc}`:      "neither a port nor a range",
		`{target: 80, published: 9000-100}`: "neither a port nor a range",
	} {
		if _, err := read(t, "a: {image: a, ports: ["+port+"]}", Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", port, err, want)
		}
	}
}

func TestPortsThatAreNotForEverybodyStayClosed(t *testing.T) {
	for _, tt := range []struct{ services, p81, omitted string }{
		{onBridge("host_binding_ipv4: 10.0.0.1"), "9091", "port 80 can't be open on 10.0.0.1 alone"},
		{`a: {image: a, ports: ["127.0.0.1:80-3000:80-3000"]}`, "", "ports 80-3000 can't be open on 127.0.0.1 alone"},
		{`a: {image: a, ports: ["80:80/sctp"]}`, "", "SCTP ports, such as 80,"},
	} {
		p, err := read(t, tt.services, Options{})
		if err != nil {
			t.Fatal(err)
		}
		f := p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}]
		if f.Has(app+"hostPorts.p80") || f[app+"hostPorts.p81"] != tt.p81 || len(p.Omitted) != 1 || !strings.Contains(p.Omitted[0], tt.omitted) {
			t.Errorf("%s: publishes %v, and leaves out %q", tt.services, f.Sub(app+"hostPorts"), p.Omitted)
		}
	}
}
