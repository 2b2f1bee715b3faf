package sleep

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

const (
	// logGroup is arbitrary, but far from the low numbers that a pod's own firewall would use.
	logGroup = 21356
	// maxPacket is more than the headers of any SYN. One with much data is cut off, and waits for its client to repeat it.
	maxPacket = 256
	// logBuffer is the size of the socket's buffer, for a burst of SYNs.
	logBuffer = 1 << 20
)

// The kernel's names for these are in linux/netfilter/nfnetlink_log.h.
const (
	messagePacket = unix.NFNL_SUBSYS_ULOG << 8
	messageConfig = unix.NFNL_SUBSYS_ULOG<<8 | 1
	headerSize    = 4 // struct nfgenmsg

	configCommand, configMode, configThreshold = 1, 2, 5
	commandBind, modeCopyPacket                = 1, 2
	attributePayload                           = 9
)

// openLog returns a socket that receives each packet of logGroup without delay. If the kernel refuses that, Receive says so.
func openLog(namespace int) (*netlink.Conn, error) {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, &netlink.Config{NetNS: namespace})
	if err != nil {
		return nil, fmt.Errorf("connect to the pod's packet log: %w", err)
	}

	attributes, _ := netlink.MarshalAttributes([]netlink.Attribute{ // they are short enough
		{Type: configCommand, Data: []byte{commandBind}},
		{Type: configMode, Data: append(binary.BigEndian.AppendUint32(nil, maxPacket), modeCopyPacket, 0)},
		{Type: configThreshold, Data: binary.BigEndian.AppendUint32(nil, 1)},
	})
	data := append(binary.BigEndian.AppendUint16([]byte{unix.AF_UNSPEC, unix.NFNETLINK_V0}, logGroup), attributes...)
	_, err = conn.Send(netlink.Message{Header: netlink.Header{Type: messageConfig, Flags: netlink.Request}, Data: data})

	if err := errors.Join(err, conn.SetOption(netlink.NoENOBUFS, true), conn.SetReadBuffer(logBuffer)); err != nil {
		conn.Close()
		return nil, fmt.Errorf("subscribe to the pod's packet log: %w", err)
	}
	return conn, nil
}

// loggedPacket returns a copy of the IP packet in a message of the log, or nil.
func loggedPacket(m netlink.Message) []byte {
	if m.Header.Type != messagePacket || len(m.Data) < headerSize {
		return nil
	}

	attributes, err := netlink.NewAttributeDecoder(m.Data[headerSize:])
	for err == nil && attributes.Next() {
		if attributes.Type() == attributePayload {
			return attributes.Bytes()
		}
	}
	return nil
}
