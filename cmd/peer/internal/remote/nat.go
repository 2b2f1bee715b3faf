package remote

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os/exec"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// joinAcrossNAT joins a host that can't reach the addresses which the cluster knows of itself. The addresses that SSH uses may work
// instead: the host dials those of the cluster's machines, and the cluster calls the host's. undialed is the error of the first attempt.
func (in Installer) joinAcrossNAT(ctx context.Context, h Host, peer *client.Client, req *apiv1.InviteRequest, undialed error) error {
	req.Call = h.address(ctx)
	if port := in.flag("--stream-port"); req.Call != "" && port != "" {
		req.Call = net.JoinHostPort(req.Call, port)
	}
	var fronts []string
	for _, known := range in.known {
		if address := known.address(ctx); address != "" {
			fronts = append(fronts, address)
		}
	}
	if req.Call == "" && len(fronts) == 0 {
		return undialed
	}

	invited, err := client.InviteMachine(ctx, peer, req)
	if err != nil {
		return fmt.Errorf("%w\n%w", undialed, err)
	}
	in.Say("%s: can't reach the cluster's own addresses; trying those that SSH uses", h)

	err = undialed
	for _, front := range fronts[:min(len(fronts), maxFronts)] {
		if err = in.redeem(ctx, h, invited.GetToken(), front); joinCodeOf(err) != api.MachineUnreachable {
			return err
		}
	}
	if req.Call == "" {
		return err
	}
	return in.redeem(ctx, h, invited.GetToken(), "--wait=20s", "--stream-port="+cmp.Or(in.flag("--stream-port"), "0"))
}

// maxFronts bounds the machines of a context that a newcomer dials. Each attempt takes some seconds.
const maxFronts = 3

// flag returns the value of a flag of `peer up`, or "".
func (in Installer) flag(name string) (value string) {
	for _, f := range in.flags {
		if v, ok := strings.CutPrefix(f, name+"="); ok {
			value = v
		}
	}
	return value
}

// address returns the name or address to which ssh connects for a host; its configuration may replace the one given. It returns ""
// for this computer, where a forwarded port is meant.
func (h Host) address(ctx context.Context) string {
	u, err := url.Parse(scheme + string(h))
	if err != nil {
		return ""
	}

	address := u.Hostname()
	settings, _ := exec.CommandContext(ctx, "ssh", "-G", "--", scheme+string(h)).Output() // without them, the given one counts
	for line := range strings.Lines(string(settings)) {
		if name, ok := strings.CutPrefix(line, "hostname "); ok {
			address = strings.TrimSpace(name)
		}
	}

	if ip, _ := netip.ParseAddr(address); ip.IsLoopback() || address == "localhost" {
		return ""
	}
	return address
}
