package gossip

import (
	"testing"
	"time"

	"starling.dev/starling/crdt"
)

func TestAMemberThatIsGivenUpIsSilentUntilItIsReached(t *testing.T) {
	now, id := time.Unix(1e9, 0), crdt.MachineID{2}
	m := &Membership{table: newTable(crdt.MachineID{1}, nil, func() time.Time { return now })}
	expect := func(after string, alive, early bool, since time.Time) {
		t.Helper()
		got, _ := m.Member(id)
		if got.Alive != alive || got.Early != early || !got.Since.Equal(since) {
			t.Fatalf("after %s, got %+v; want alive %v and early %v since %v", after, got, alive, early, since)
		}
		now = now.Add(time.Second)
	}

	GiveUp(m, id)
	if got, known := m.Member(id); known {
		t.Fatalf("a stranger has become the member %+v", got)
	}

	m.table.report(Member{ID: id}, true)
	lost := now
	GiveUp(m, id)
	expect("GiveUp", false, true, lost)
	GiveUp(m, id)
	expect("a second GiveUp", false, true, lost)
	m.table.report(Member{ID: id}, true)
	expect("gossip that it is alive", false, true, lost)
	m.table.report(Member{ID: id}, false)
	m.table.judge(id, 1)
	expect("gossip that it is dead", false, true, lost)

	m.Connected(id, true)
	expect("a connection", true, false, now)

	lost = now
	m.table.judge(id, 1)
	GiveUp(m, id)
	expect("GiveUp of a member that is silent already", false, false, lost)
}
