//go:build system

package nft_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux/linuxtest"
	"starling.dev/starling/netstack/linux/nft"
)

func TestATableIsReadWhileAnotherOneChanges(t *testing.T) {
	const rules = 500 // the kernel sends these in several parts
	namespace, err := os.Open(linuxtest.New(t, 1).Pods[0].Space)
	linuxtest.Check(t, err)
	defer namespace.Close()

	conn, err := nft.Open(int(namespace.Fd()))
	linuxtest.Check(t, err)
	defer conn.CloseLasting()
	table := conn.AddTable(&nftables.Table{Family: nftables.TableFamilyINet, Name: "ours"})
	chain := conn.AddChain(&nftables.Chain{Table: table, Name: "all"})
	for range rules {
		conn.AddRule(&nftables.Rule{Table: table, Chain: chain})
	}
	linuxtest.Check(t, conn.Flush())

	ours := nft.Table{Namespace: int(namespace.Fd()), Family: unix.NFPROTO_INET, Name: table.Name}
	for round := range 300 {
		changed := make(chan error)
		go func() {
			var err error
			for i := 0; i < 10 && err == nil; i++ {
				conn.AddTable(&nftables.Table{Family: nftables.TableFamilyIPv4, Name: fmt.Sprint("other", round, "-", i)})
				err = conn.Flush()
			}
			changed <- err
		}()

		got, err := ours.Comments()
		linuxtest.Check(t, <-changed)
		if err != nil || len(got[chain.Name]) != rules {
			t.Fatalf("round %d: got %d of %d rules: %v", round, len(got[chain.Name]), rules, err)
		}
	}
}
