package crdt

import (
	"slices"
	"testing"
)

func TestAMemberDisplacesNoResultAndChangesNoSpec(t *testing.T) {
	manager, member := MachineID{1}, MachineID{2}
	cfg := rules()
	cfg.ByMember = func(at Place) bool { return at.Machine == member }

	created := sealed(t, Change{Object: web, Author: "user:alice", HLC: 1, Level: 1, Ops: []Op{{Kind: OpCreate}}})
	report := func(by MachineID, attempt uint64, note string) entry {
		op := result("address", Register{Attempt: attempt, Phase: PhaseDone, Executor: by})
		return sealed(t, Change{Object: web, Incarnation: created.id, Author: "loop:address", HLC: 2, Level: 1, Message: note, Ops: []Op{op}})
	}
	deletion := sealed(t, Change{
		Object: web, Incarnation: created.id, Parents: []ID{created.id}, Author: "user:alice", HLC: 3, Level: 1, Ops: []Op{{Kind: OpDelete}},
	})
	deletion.change.At.Machine = member
	honest, older := report(manager, 1, ""), report(member, 8, "")
	entries := []entry{created, honest, older, report(member, 9, ""), deletion}

	forward, backward := newState(t, cfg), newState(t, cfg)
	applyAll(forward, entries...)
	slices.Reverse(entries)
	applyAll(backward, entries...)
	if forward.Hash() != backward.Hash() {
		t.Error("the state depends on the order")
	}

	o, _ := forward.Object(web)
	if own := o.MemberRegisters(); o.Deleted() || len(o.Registers()) != 1 || len(own) != 1 || own[0].Step != "address" || own[0].Attempt != 9 {
		t.Errorf("deleted: %v, registers %+v and %+v", o.Deleted(), o.Registers(), own)
	}
	if forward.Superseded(honest.change, honest.id) || !forward.Superseded(older.change, older.id) {
		t.Error("only its own later result may supersede a member's, and none of them a manager's")
	}

	applyAll(forward, report(member, 10, "forbidden"))
	if o, _ := forward.Object(web); o.Registers()["address"].Executor != manager || len(o.MemberRegisters()) != 0 {
		t.Errorf("after a refused result: %+v and %+v", o.Registers(), o.MemberRegisters())
	}
}
