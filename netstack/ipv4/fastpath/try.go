package fastpath

import (
	"fmt"
	"net/netip"

	"github.com/cilium/ebpf"
)

// Place is a place where one of our programs runs.
type Place string

// The places.
const (
	FromPod   Place = "starling_out"  // the machine's end of a pod's link
	ToPod     Place = "starling_in"   // the machine's NAT64 link
	FromInner Place = "starling_clat" // a pod's CLAT link
)

// Decisions of a program about a packet.
const (
	Passed     = -1 // continues on its way, translated or not
	Dropped    = 2
	Redirected = 7 // sent to another link
)

// Try runs a program on one Ethernet frame, without a link. It returns the program's decision and
// the resulting frame. The kernel accepts only Ethernet frames for this, so Config.Header must be
// 14. Tests use it to compare the programs with package xlat.
func (p *Path) Try(at Place, frame []byte) (decision int, out []byte, err error) {
	program := map[Place]*ebpf.Program{FromPod: p.objects.Out, ToPod: p.objects.In}[at]
	if program == nil {
		if program, err = p.loadInside(map[string]any{"eth_mtu": uint32(p.cfg.MTU)}); err != nil {
			return 0, nil, err
		}
		defer program.Close()
	}
	opts := ebpf.RunOptions{Data: frame, DataOut: make([]byte, len(frame)+256)} // the kernel rounds up
	ret, err := program.Run(&opts)
	if err != nil {
		return 0, nil, fmt.Errorf("run %s: %w", at, err)
	}
	return int(int32(ret)), opts.DataOut, nil
}

// Tried returns a pod for Try. Its link is the loopback link.
func Tried(address, native, behind netip.Addr) Pod {
	mac := make([]byte, 6)
	return Pod{Address: address, Native: native, Behind: behind, Link: 1, MTU: 1500, MachineMAC: mac, PodMAC: mac}
}
