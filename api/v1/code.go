package apiv1

// CodeHeader is the error metadata that carries an error's code (package api) beside
// its message.
const CodeHeader = "Starling-Code"

// ObjectHeader is the error metadata that names the object whose spec has the error's problems, as KIND/NAMESPACE/NAME.
// The namespace may be empty.
const ObjectHeader = "Starling-Object"

// A peer of 0.4.0 uses an answer to Logs only if it has these headers.
const (
	LogsHeader      = "Starling-Logs"
	LogsUntilHeader = "Starling-Logs-Until"
)

// LogBatchesHeader is in a call of Logs whose caller accepts [LogLine.Batch]. Unlike a field of the request, it holds for one hop, so
// a peer that doesn't know batches never passes the wish on.
const LogBatchesHeader = "Starling-Log-Batches"

// UsersCheck is the check in a HealthResponse by which a peer shows that it enforces the cluster's users. An upgrade to a
// release without it fails its probation.
const UsersCheck = "users"

// RanksCheck is like [UsersCheck], for a cluster that has had a machine with the rank member.
const RanksCheck = "ranks"

// FigurePhase is a figure of a finding: a word for its object's state that says more than the phase, such as "asleep". Only a
// machine knows it, so the object's phase stays as it is.
const FigurePhase = "phase"

// The values of a machine's rank in [MachineInfo].
const (
	RankManager = "manager"
	RankMember  = "member"
)

// IsMember reports whether a machine has the rank member. Older peers report no rank, and know only managers.
func (m *MachineInfo) IsMember() bool { return m.GetRank() == RankMember }

// Self returns the machine that answered, or nil if it does not list itself.
func (m *MachinesResponse) Self() *MachineInfo {
	for _, i := range m.GetMachines() {
		if i.GetSelf() {
			return i
		}
	}
	return nil
}

// TerminalHeader is in a request whose answer a person reads on a terminal. Only then does a warning show a generated password.
const TerminalHeader = "Starling-Terminal"
