package alert

import (
	"time"

	"starling.dev/starling/api"
)

// Status summarizes the state of an alert for people.
type Status struct {
	Sender string
	// Firing and Silenced hold the IDs of problems, the worst first. The fields keep only the first ones, and their numbers.
	Firing, Silenced []string
	// Waiting counts the beginnings and ends that the receiver has not got yet.
	Waiting int
	Sent    time.Time

	Receiver, Heartbeat Failure
	// Recipient says why the last mail has reached only some of its recipients.
	Recipient Failure
	// Format says why the receiver probably drops the messages that it accepts.
	Format Failure

	// Tested is the value of [FieldTest] that was last handled, and TestFailure is "" if that test succeeded.
	Tested      int64
	TestFailure string
}

// Failure says why deliveries fail. It is zero while they succeed.
type Failure struct {
	Reason string
	Since  time.Time
}

const (
	maxListed = 20

	fieldReceiverFailure  = groupFailures + ".receiver"
	fieldHeartbeatFailure = groupFailures + ".heartbeat"
	fieldRecipientFailure = groupFailures + ".recipient"
	fieldFormatFailure    = groupFailures + ".format"
)

// StatusOf reads the status fields of an alert.
func StatusOf(f api.Fields) Status {
	failure := func(path string) Failure { return Failure{f.String(path + ".reason"), f.Time(path + ".since")} }
	return Status{
		Sender: f.String(fieldSender), Firing: f.Strings(groupProblems + ".firing"), Silenced: f.Strings(groupProblems + ".silenced"),
		Waiting: int(f.Int(fieldWaiting)), Sent: f.Time(fieldSent),
		Receiver: failure(fieldReceiverFailure), Heartbeat: failure(fieldHeartbeatFailure), Recipient: failure(fieldRecipientFailure),
		Format: failure(fieldFormatFailure),
		Tested: f.Int(groupTest + ".number"), TestFailure: f.String(groupTest + ".failure"),
	}
}

// Fields is the inverse of [StatusOf].
func (s Status) Fields() api.Fields {
	f := api.Fields{
		fieldSender: api.Str(s.Sender), fieldFiring: api.Int(len(s.Firing)), fieldSilenced: api.Int(len(s.Silenced)),
		fieldWaiting: api.Int(s.Waiting),
	}
	if !s.Sent.IsZero() {
		f[fieldSent] = api.Time(s.Sent)
	}

	for path, ids := range map[string][]string{groupProblems + ".firing": s.Firing, groupProblems + ".silenced": s.Silenced} {
		if len(ids) > 0 {
			f[path] = api.List(ids[:min(len(ids), maxListed)]...)
		}
	}
	for path, failure := range map[string]Failure{
		fieldReceiverFailure: s.Receiver, fieldHeartbeatFailure: s.Heartbeat, fieldRecipientFailure: s.Recipient,
		fieldFormatFailure: s.Format,
	} {
		if failure.Reason != "" {
			f[path+".reason"], f[path+".since"] = api.Str(failure.Reason), api.Time(failure.Since)
		}
	}

	if s.Tested != 0 {
		f[groupTest+".number"] = api.Int(s.Tested)
	}
	if s.TestFailure != "" {
		f[groupTest+".failure"] = api.Str(s.TestFailure)
	}
	return f
}
