package compose

import "testing"

func TestOnlyTheNamedProtocolOpens(t *testing.T) {
	for ports, want := range map[string]string{
		`"80:8080"`:                                                "",
		`"27015:8080/udp", "80:80"`:                                `["27015/udp"]`,
		`"53:53", "53:53/udp"`:                                     `["53/tcp","53/udp"]`,
		`"80:80", "81:80/udp"`:                                     "",
		`"127.0.0.1:53:5353/udp"`:                                  `["53/udp"]`,
		`"53:53", "127.0.0.1:53:53/udp"`:                           "",
		`"53:53", "192.168.0.2:53:53/udp"`:                         "",
		`"10000-14000:10000-14000/udp", "10000-10200:10000-10200"`: `["10000-10200/tcp","10000-14000/udp"]`,
	} {
		converts(t, `a: {image: a, ports: [`+ports+`]}`, map[string]string{"Deployment/a spec.protocols": want})
	}
}
