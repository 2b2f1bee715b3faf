package alert

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// KindName is the name of the kind.
const KindName = "Alert"

// Is reports whether a key is that of an alert.
func Is(key api.Key) bool { return key.Kind == KindName }

// A custom loop of an earlier release may have any name, so this one is an unlikely choice.
const loop = "alert-sender"

const stepSend = "send"

// Kind returns the kind Alert.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table: table,
		Targets: []lifecycle.Target{
			{Name: api.TargetReady, Goal: true, Requires: []string{stepSend}, Doc: "A machine watches for problems, and sends the messages."},
		},
		Loops:     []lifecycle.Loop{{Name: loop, Steps: []lifecycle.Step{send()}}},
		Uses:      uses,
		Explainer: explainer(),
		Admission: lifecycle.Admission{Privilege: privilege, Warn: warn},
	}
}

// send succeeds even if the receiver is down. The status says so, and a failed step would write to the log at each attempt.
func send() lifecycle.Step {
	return lifecycle.Step{
		Name:  stepSend,
		Where: lifecycle.OnExecutor,
		Reads: []string{"spec", FieldSilences, FieldTest},
		Outputs: []string{
			fieldSender, fieldFiring, fieldSilenced, fieldWaiting, fieldSent, groupProblems, groupFailures, groupTest, FieldLedgers,
		},
		Own:     FieldLedgers,
		Timeout: 3 * time.Minute,
		Next:    func(f api.Fields, last time.Time) time.Time { return last.Add(roundOf(f)) },
		Do: host.Do(func(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
			return h.SendAlerts(ctx, in)
		}),

		FreshBackoff: true,
	}
}

// roundOf returns the time between two rounds. An alert that waits for longer needs fewer of them.
func roundOf(f api.Fields) time.Duration {
	return min(max(f.Duration(fieldFor)/8, time.Second), 15*time.Second)
}
