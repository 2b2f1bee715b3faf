package relay

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// Steer prepares links of the network namespace at path for the relay. It is idempotent, and its effect lasts as long
// as the links. With aliases, the relay also gets the traffic for [netstack.Aliases].
func Steer(path string, aliases bool, links ...string) error {
	fd, err := linux.OpenNamespace(path)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return linux.Within(fd, func() error {
		err := netlink.RouteReplace(localRoute(netstack.SelfIPv4))
		if err != nil {
			return fmt.Errorf("add a route to %s: %w", netstack.SelfIPv4, err)
		}
		route := localRoute(netstack.Aliases.Addr())
		route.Src, route.Dst.Mask = netstack.SelfIPv4.AsSlice(), net.CIDRMask(netstack.Aliases.Bits(), 32)
		err = load(outgoingProgram, unix.ETH_P_IP, "lo")
		if !aliases {
			_ = netlink.RouteDel(route) // it rarely exists
		} else if err == nil {
			err = netlink.RouteReplace(route)
		}
		return errors.Join(err, load(incomingProgram, unix.ETH_P_IPV6, links...))
	})
}

// localRoute returns the route that makes an IPv4 address the namespace's own.
func localRoute(a netip.Addr) *netlink.Route {
	const loopback = 1
	to := &net.IPNet{IP: a.AsSlice(), Mask: net.CIDRMask(32, 32)}
	return &netlink.Route{LinkIndex: loopback, Dst: to, Table: unix.RT_TABLE_LOCAL, Type: unix.RTN_LOCAL, Scope: netlink.SCOPE_HOST}
}

// program is loaded at its first use, and then serves all pods, because the kernel takes long to verify it.
type program struct {
	code func() asm.Instructions

	mu     sync.Mutex
	loaded *ebpf.Program
}

var outgoingProgram, incomingProgram = &program{code: outgoing}, &program{code: incoming}

func (p *program) get() (_ *ebpf.Program, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.loaded == nil {
		spec := &ebpf.ProgramSpec{Name: "starling_relay", Type: ebpf.SchedCLS, Instructions: p.code(), License: "Apache-2.0"}
		p.loaded, err = ebpf.NewProgram(spec)
	}
	return p.loaded, err
}

func load(shared *program, protocol uint16, links ...string) error {
	p, err := shared.get()
	if err != nil {
		return fmt.Errorf("load the relay's program: %w", err)
	}
	for _, name := range links {
		if err := attach(name, protocol, p); err != nil {
			return fmt.Errorf("attach the relay's program to %s: %w", name, err)
		}
	}
	return nil
}

func attach(name string, protocol uint16, p *ebpf.Program) error {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return err
	}
	index := link.Attrs().Index
	err = netlink.QdiscAdd(&netlink.Clsact{QdiscAttrs: netlink.QdiscAttrs{LinkIndex: index, Handle: netlink.MakeHandle(0xffff, 0), Parent: netlink.HANDLE_CLSACT}})
	if err != nil && !errors.Is(err, unix.EEXIST) {
		return err
	}
	priority := map[uint16]uint16{unix.ETH_P_IPV6: 46, unix.ETH_P_IP: 47}[protocol] // two protocols can't share one
	return netlink.FilterReplace(&netlink.BpfFilter{
		FilterAttrs: netlink.FilterAttrs{LinkIndex: index, Parent: netlink.HANDLE_MIN_INGRESS, Handle: 1, Protocol: protocol, Priority: priority},
		Fd:          p.FD(), Name: "starling-relay", DirectAction: true,
	})
}

// Offsets on the program's stack. The addresses and ports of the copied headers form a struct bpf_sock_tuple.
const (
	headers     = -56 // IPv6, and TCP up to its window
	tuple6      = headers + 8
	destination = headers + 24
	port        = headers + 42
	tuple4      = headers - 16
)

// Results of a program.
const next, drop = -1, 2

func word(b ...byte) int64 { return int64(int32(binary.NativeEndian.Uint32(b))) }

// begin copies the headers, and ends the program unless the packet is UDP or opens a TCP connection. The IP header has
// the size, its protocol at the offset, and its addresses from source on. R6 gets the packet and R8 the protocol.
func begin(size int32, offset int16, source int32) asm.Instructions {
	const ethernet, syn, ack = 14, 0x02, 0x10
	read := func(n int32) asm.Instructions {
		return asm.Instructions{
			asm.Mov.Reg(asm.R1, asm.R6), asm.Mov.Imm(asm.R2, ethernet), asm.Mov.Reg(asm.R3, asm.RFP), asm.Add.Imm(asm.R3, headers), asm.Mov.Imm(asm.R4, n),
			asm.FnSkbLoadBytes.Call(), asm.JNE.Imm(asm.R0, 0, "end"),
		}
	}
	return slices.Concat(asm.Instructions{asm.Mov.Reg(asm.R6, asm.R1)}, read(size+udpHeader), asm.Instructions{
		asm.LoadMem(asm.R8, asm.RFP, headers+offset, asm.Byte), asm.JEq.Imm(asm.R8, unix.IPPROTO_UDP, "begun"), asm.JNE.Imm(asm.R8, unix.IPPROTO_TCP, "end"),
	}, read(size+16), asm.Instructions{
		asm.LoadMem(asm.R0, asm.RFP, headers+int16(size)+13, asm.Byte), asm.And.Imm(asm.R0, syn|ack), asm.JNE.Imm(asm.R0, syn, "end"),
	}, endIfKnown(headers+source, size-source+4), asm.Instructions{
		// Without the client's port, a tuple matches only listeners.
		asm.StoreImm(asm.RFP, headers+int16(size), 0, asm.Half),
		asm.Mov.Imm(asm.R0, 0).WithSymbol("begun"),
	})
}

// endIfKnown ends the program if a TCP connection with the tuple exists, usually in TIME-WAIT. The kernel would drop the SYN at
// the relay's listener for as long as it does. The old socket answers instead; the client resets it, and repeats its SYN.
func endIfKnown(tuple, size int32) asm.Instructions {
	const state = 72 // in struct bpf_sock
	return slices.Concat(lookUpArguments(tuple, size), asm.Instructions{
		asm.FnSkcLookupTcp.Call(), asm.JEq.Imm(asm.R0, 0, "unknown"),
		asm.LoadMem(asm.R7, asm.R0, state, asm.Word), asm.Mov.Reg(asm.R1, asm.R0), asm.FnSkRelease.Call(),
		asm.JNE.Imm(asm.R7, unix.BPF_TCP_LISTEN, "end"),
		asm.Mov.Imm(asm.R0, 0).WithSymbol("unknown"),
	})
}

// outgoing returns the program for packets to aliases and to dockerNames. Without a relay it drops them, or the pod
// itself would answer.
func outgoing() asm.Instructions {
	spare := int32(8 - netstack.Aliases.Bits())
	return slices.Concat(begin(20, 9, 12), asm.Instructions{
		asm.LoadMem(asm.R0, asm.RFP, headers+16, asm.Word), asm.JEq.Imm32(asm.R0, int32(word(dockerNames.Addr().AsSlice()...)), "relay"),
		asm.LoadMem(asm.R0, asm.RFP, headers+16, asm.Byte), asm.RSh.Imm(asm.R0, spare), asm.JNE.Imm(asm.R0, int32(netstack.Aliases.Addr().As4()[0])>>spare, "end"),
		asm.StoreImm(asm.RFP, tuple4, 0, asm.Word).WithSymbol("relay"), asm.StoreImm(asm.RFP, tuple4+4, word(at4.Addr().AsSlice()...), asm.Word),
		asm.StoreImm(asm.RFP, tuple4+8, word(0, 0, byte(at4.Port()>>8), byte(at4.Port())), asm.Word),
	}, lookUp(tuple4, 12), assign(drop))
}

// incoming returns the program for IPv6 packets to the pod.
func incoming() asm.Instructions {
	return slices.Concat(begin(40, 6, 8), asm.Instructions{
		// A client of ::1 tries 127.0.0.1 by itself.
		asm.LoadMem(asm.R0, asm.RFP, destination, asm.Word), asm.JEq.Imm(asm.R0, 0, "end"),
	}, lookUp(tuple6, 36), asm.Instructions{
		asm.JNE.Imm(asm.R7, 0, "release"),
		asm.StoreImm(asm.RFP, tuple4, 0, asm.Word), asm.StoreImm(asm.RFP, tuple4+4, word(netstack.SelfIPv4.AsSlice()...), asm.Word),
		asm.LoadMem(asm.R0, asm.RFP, port-2, asm.Word), asm.StoreMem(asm.RFP, tuple4+8, asm.R0, asm.Word),
	}, lookUp(tuple4, 12), asm.Instructions{
		asm.JEq.Imm(asm.R7, 0, "end"),
		asm.Mov.Reg(asm.R1, asm.R7), asm.FnSkRelease.Call(),
		asm.StoreImm(asm.RFP, destination, 0, asm.Word), asm.StoreImm(asm.RFP, destination+4, 0, asm.Word),
		asm.StoreImm(asm.RFP, destination+8, 0, asm.Word), asm.StoreImm(asm.RFP, destination+12, word(0, 0, 0, 1), asm.Word),
		asm.StoreImm(asm.RFP, port-2, word(0, 0, byte(At.Port()>>8), byte(At.Port())), asm.Word),
	}, lookUp(tuple6, 36), assign(next))
}

// assign hands the packet to the socket in R7. If there is none, the program has the result.
func assign(result int32) asm.Instructions {
	return asm.Instructions{
		asm.Mov.Imm(asm.R0, result), asm.JEq.Imm(asm.R7, 0, "return"),
		asm.Mov.Reg(asm.R1, asm.R6), asm.Mov.Reg(asm.R2, asm.R7), asm.Mov.Imm(asm.R3, 0), asm.FnSkAssign.Call(),
		asm.Mov.Reg(asm.R1, asm.R7).WithSymbol("release"), asm.FnSkRelease.Call(),
		asm.Mov.Imm(asm.R0, next).WithSymbol("end"), asm.Return().WithSymbol("return"),
	}
}

// lookUp loads the socket for a tuple and the protocol in R8 into R7.
func lookUp(tuple, size int32) asm.Instructions {
	return slices.Concat(lookUpArguments(tuple, size), asm.Instructions{
		{OpCode: asm.JEq.Op(asm.ImmSource), Dst: asm.R8, Constant: unix.IPPROTO_UDP, Offset: 2},
		asm.FnSkLookupTcp.Call(), {OpCode: asm.Ja.Op(asm.ImmSource), Offset: 1},
		asm.FnSkLookupUdp.Call(),
		asm.Mov.Reg(asm.R7, asm.R0),
	})
}

func lookUpArguments(tuple, size int32) asm.Instructions {
	const currentNamespace = -1
	return asm.Instructions{
		asm.Mov.Reg(asm.R1, asm.R6), asm.Mov.Reg(asm.R2, asm.RFP), asm.Add.Imm(asm.R2, tuple), asm.Mov.Imm(asm.R3, size),
		asm.Mov.Imm(asm.R4, currentNamespace), asm.Mov.Imm(asm.R5, 0),
	}
}
