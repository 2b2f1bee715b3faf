package fastpath

import "fmt"

// Counts are numbers of packets that the programs have handled since they were loaded. A
// superpacket is one packet.
type Counts struct {
	Out6, In6 uint64 // IPv6 packets to and from the IPv4 internet
	Out4, In4 uint64 // IPv4 packets through the CLAT
	// Spoofed and Refused are IPv4 packets that a pod sent directly on its Ethernet link. Spoofed
	// ones had a source address that is not the pod's. Refused ones must take the CLAT's link.
	Spoofed, Refused uint64
}

// Total returns the number of translated packets.
func (c Counts) Total() uint64 { return c.Out6 + c.In6 + c.Out4 + c.In4 }

// Counts reads the counters.
func (p *Path) Counts() (c Counts, err error) {
	for i, field := range []*uint64{&c.Out6, &c.In6, &c.Out4, &c.In4, &c.Spoofed, &c.Refused} {
		var perCPU []uint64
		if err := p.objects.Counts.Lookup(uint32(i), &perCPU); err != nil {
			return c, fmt.Errorf("read the fast path's counters: %w", err)
		}
		for _, n := range perCPU {
			*field += n
		}
	}
	return c, nil
}
