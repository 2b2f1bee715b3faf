package fork

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/site/routing"
)

// Exit is a destination that the pods of a fork may reach. Exactly one of Project, Range and Host is set.
type Exit struct {
	// Text is the exit as people write it.
	Text    string
	Project string
	Range   netip.Prefix
	// Host is a name, or * and the end of names.
	Host string
	// Port is for TCP and UDP. 0 stands for all ports and protocols.
	Port uint16
}

var hostPattern = lazy.Regexp(`^(\*|(\*|[a-z0-9_-]+)(\.[a-z0-9_-]+)*\.[a-z][a-z0-9-]*)$`)

// ParseExit reads a host, an address, a range or project/NAME, with an optional port.
func ParseExit(text string) (Exit, error) {
	exit, place := Exit{Text: text}, text
	if host, port, err := net.SplitHostPort(text); err == nil && !strings.Contains(text, "://") {
		number, err := strconv.ParseUint(port, 10, 16)
		if err != nil || number == 0 {
			return Exit{}, fmt.Errorf("%q has no port from 1 to 65535 after its colon; write it as in api.example.com:443", text)
		}
		place, exit.Port = host, uint16(number)
	}

	project, isProject := strings.CutPrefix(place, "project/")
	addresses, noRange := routing.ParseRange(place)
	switch host := strings.ToLower(place); {
	case isProject && api.CheckName(project) == nil:
		exit.Project = project
	case noRange == nil:
		exit.Range = addresses
	case hostPattern().MatchString(host):
		exit.Host = host
	default:
		return Exit{}, fmt.Errorf("%q is no destination; write it as in api.example.com:443, 203.0.113.0/24 or project/mail", text)
	}
	return exit, nil
}
