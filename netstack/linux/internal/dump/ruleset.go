package dump

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Faults returns the faults that search finds in the nftables of the calling thread's network namespace. A search takes several dumps,
// and google/nftables ignores their interruption. So a fault or an error counts only if the ruleset has not changed meanwhile.
func Faults[T any](search func() ([]T, error)) ([]T, error) {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return nil, fmt.Errorf("open an nftables socket: %w", err)
	}
	defer conn.Close()

	return Consistent(func() ([]T, error) {
		before, err := generation(conn)
		if err != nil {
			return nil, err
		}
		found, failed := search()
		if len(found) == 0 && failed == nil {
			return nil, nil
		}

		after, err := generation(conn)
		if err == nil && after != before {
			return nil, fmt.Errorf("the ruleset keeps changing: %w", unix.EINTR)
		}
		return found, errors.Join(failed, err)
	})
}

// generation returns the low 16 bits of the counter of changes to the ruleset. They end the struct nfgenmsg of a reply.
func generation(conn *netlink.Conn) (uint16, error) {
	const headerSize = 4
	replies, err := conn.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_GETGEN, Flags: netlink.Request},
		Data:   make([]byte, headerSize),
	})
	if err != nil {
		return 0, fmt.Errorf("read the generation of the ruleset: %w", err)
	}
	if len(replies) == 0 || len(replies[0].Data) < headerSize {
		return 0, errors.New("read the generation of the ruleset: the reply is too short")
	}
	return binary.BigEndian.Uint16(replies[0].Data[2:]), nil
}
