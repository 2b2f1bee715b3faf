package gossip

import "testing"

// Gossip goes on here, so only the machine's own word can make it silent.
func TestWithdrawnMachineIsSilentAndSaysWhy(t *testing.T) {
	all := startMachines(t, 3, &cut{}, fastStreams(), fast())
	for _, m := range all {
		m.waitConnected(t, all, true)
	}
	others, ill := all[:2], all[2]

	ill.stream.Withdraw("its disk\x1bhas failed")
	for _, m := range others {
		m.waitAlive(t, keyID(3), false)
		if got := m.stream.Withdrawn(keyID(3)); got != "its disk has failed" {
			t.Errorf("the reason is %q", got)
		}
		if c, err := m.stream.DialGossip(t.Context(), keyID(3)); err == nil {
			c.Close()
			t.Error("a member that doesn't know of withdrawals would find it alive")
		}
	}

	ill.stream.Withdraw("")
	for _, m := range others {
		m.waitAlive(t, keyID(3), true)
		m.connect()
		m.waitConnected(t, all, true)
		if got := m.stream.Withdrawn(keyID(3)); got != "" {
			t.Errorf("the reason %q is left", got)
		}
	}
}
