package crdt

// A machine with the rank member writes only results, and each into a register of its own. So it can't displace the result of
// another machine. The fold does not decide whether such a register counts: readers do.

// notAManager is the reason why a member's other changes are refused.
const notAManager = "its machine is not a manager"

// memberMark separates a step from the member in the name of a member's register.
const memberMark = "\x00"

// MemberRegister is the last result that a machine with the rank member wrote for a step. That machine is its Executor.
type MemberRegister struct {
	Step   string
	Change ID
	Register
}

func (cfg *Config) byMember(c *Change) bool { return cfg.ByMember != nil && cfg.ByMember(c.At) }

// registerOf returns the name of the register that a result of a change is written to.
func (cfg *Config) registerOf(c *Change, op *Op) string {
	if cfg.byMember(c) {
		return op.Path + memberMark + string(c.At.Machine[:])
	}
	return op.Path
}

// splitStep returns the step of a register, and whether the register is a member's.
func (g stepResult) splitStep() (step string, ofMember bool) {
	at := len(g.step) - len(MachineID{}) - len(memberMark)
	if at < 0 || g.step[at] != memberMark[0] {
		return g.step, false
	}
	return g.step[:at], true
}

func (g stepResult) ofMember() bool {
	_, is := g.splitStep()
	return is
}

// MemberRegisters returns the registers of members, sorted by step and machine. It leaves out those that were refused.
func (o *Object) MemberRegisters() (list []MemberRegister) {
	for _, g := range o.results {
		if step, ofMember := g.splitStep(); ofMember && g.refused == "" {
			list = append(list, MemberRegister{Step: step, Change: g.change, Register: *g.register()})
		}
	}
	return list
}

// MemberAttempt returns the attempt of a member's own register for a step, or 0.
func (o *Object) MemberAttempt(step string, member MachineID) (attempt uint64) {
	if i, found := o.result(step + memberMark + string(member[:])); found {
		attempt, _ = o.results[i].key()
	}
	return attempt
}
