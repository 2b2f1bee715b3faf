package nft

import (
	"fmt"
	"slices"

	"github.com/google/nftables"
)

// perMessage is the maximum number of elements in one message. Their list is one netlink attribute of at most 64 KiB. The library
// lets its length overflow, and the kernel then drops elements without an error.
const perMessage = 500

// AddSet adds a set with any number of elements to a transaction.
func AddSet(conn *nftables.Conn, set *nftables.Set, elements []nftables.SetElement) error {
	if set.Constant {
		set.Size = uint32(len(elements)) // lets the kernel choose a table of fixed size
	}
	if err := conn.AddSet(set, nil); err != nil {
		return fmt.Errorf("make set %s: %w", set.Name, err)
	}

	unbound := *set
	unbound.Anonymous = false // the library refuses to fill an anonymous set, but the kernel does so until a rule uses it
	return ChangeElements(conn, &unbound, elements, nil)
}

// ChangeElements removes any number of elements from a set, and then adds any number.
func ChangeElements(conn *nftables.Conn, set *nftables.Set, add, drop []nftables.SetElement) error {
	for part := range slices.Chunk(drop, perMessage) {
		if err := conn.SetDeleteElements(set, part); err != nil {
			return fmt.Errorf("remove elements of %s: %w", set.Name, err)
		}
	}
	for part := range slices.Chunk(add, perMessage) {
		if err := conn.SetAddElements(set, part); err != nil {
			return fmt.Errorf("add elements to %s: %w", set.Name, err)
		}
	}
	return nil
}
