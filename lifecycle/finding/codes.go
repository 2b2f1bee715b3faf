package finding

import "starling.dev/starling/api"

// The codes of findings that belong to no single kind. A kind declares its own in its folder.
const (
	ChecksUnavailable = "ChecksUnavailable"
	CredentialExposed = "CredentialExposed"
	HeldUp            = "HeldUp"
	LogLinesLost      = "LogLinesLost"
	LogShippingFailed = "LogShippingFailed"
	MachineCheck      = "MachineCheck"
	PathBroken        = "PathBroken"
	PeerDead          = "PeerDead"
	PeerMute          = "PeerMute"
	PeerStopped       = "PeerStopped"
	ProjectMixed      = "ProjectMixed"
	TunnelCarried     = "TunnelCarried"
	TunnelFailed      = "TunnelFailed"
	VotersInOneZone   = "VotersInOneZone"
)

// Reported is the [Details.Check] that a survey for alerts gives to the observations of members about a shared object. It ends their ID.
const Reported = "reported"

// IsReported reports whether a finding has the check [Reported].
func (f Finding) IsReported() bool { return f.Check == Reported }

// General documents the codes above.
func General() []Doc {
	retired := Retired("`why` names the last edit of an object's dependencies, and `peer history` lists all edits.",
		"DeletedBeside", "EditsAlternate", "JobChangedBeside", "SourceUnused", "StoppedBeside", "TwinInDefault")
	retired = append(retired, Retired("Ask `why` about the other workload.", "ErrorBeside", "JobFailedBeside")...)

	return append([]Doc{
		{ChecksUnavailable, "A machine is connected, but does not report its findings, so its problems are unknown."},
		{api.Conflict, "People edited the same field, or created the same object, at the same time."},
		{CredentialExposed, "An object's history has a credential in clear text that a spec, config or secret of its namespace still " +
			"has. Only `peer doctor` looks for that."},
		{HeldUp, "A step without an error code holds up the object, such as a readiness probe that has not succeeded for 2 minutes."},
		{LogLinesLost, "In the last hour, a receiver of config/log-shipping rejected lines, or a log was deleted before it was " +
			"sent. Over syslog, lines count as delivered once their connection has lasted 4 seconds. Over UDP, a machine sends at " +
			"most about 6,000 lines a second."},
		{LogShippingFailed, "A machine can't send logs to a receiver of config/log-shipping. It keeps trying, and the lines wait. " +
			"A member that the namespace default rules out lacks the secret log-shipping, and sends no OTLP while that has a value."},
		{MachineCheck, "A check of `peer doctor` has failed. The figure `check` names it: firewall, forwarding, disk, clone and others."},
		{PathBroken, "A machine has been silent for the one that answers for 15 seconds, while others are connected to it."},
		{PeerDead, "A silent machine refuses connections to its peer's port, so its peer has probably died. Only `why` looks for that."},
		{PeerMute, "A silent machine answers a ping, but no connection to its peer's port. Only `why` looks for that."},
		{PeerStopped, "A machine is silent because it was shut down, or its peer was stopped. Only those that were connected then know it."},
		{ProjectMixed, "Two deploys or rollbacks of a project were written at the same time, as in a partition. One has won, but the " +
			"other may have changed data, or has deleted something that stays deleted. The next deploy or rollback ends this."},
		{TunnelCarried, "WireGuard's packets travel through a connection, usually by way of a third machine. Only `why` shows that."},
		{TunnelFailed, "The WireGuard tunnel between two machines carries nothing in one direction or in both."},
		{VotersInOneZone, "One zone has at least half of the voters, so the others have no majority without it."},
	}, retired...)
}

// TokenEnding is the code of a finding that each manager has at which the token is used. Its check is the token's name.
const TokenEnding = "TokenEnding"

// Retired documents codes that no finding has any more. They stay valid in specs. instead says where their faults show now.
func Retired(instead string, codes ...string) (docs []Doc) {
	for _, code := range codes {
		docs = append(docs, Doc{code, "No longer reported. " + instead})
	}
	return docs
}

// ruleDoc documents the code of a rule, for a kind.
type ruleDoc struct {
	kind string
	Doc
}

// OfRules documents the codes that the rules of machines declare for a kind.
func OfRules(kind string) (docs []Doc) {
	for _, d := range ruleDocs {
		if d.kind == kind {
			docs = append(docs, d.Doc)
		}
	}
	return docs
}
