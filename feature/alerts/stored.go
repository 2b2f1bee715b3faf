package alerts

import (
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/alerts/decide"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// Stored is the part of the replicated state that a round needs beside the inputs of its step.
type Stored struct {
	Ledgers []decide.Ledger
	Catalog *api.Catalog
	// Settings changes with the alert and with its secrets.
	Settings string
	// Synced says that this peer has had the others' state since its start.
	Synced bool
}

// StoredIn reads an alert from a core.
func StoredIn(c *peer.Core, key api.Key) Stored {
	s, cluster := Stored{Catalog: c.Catalog(), Synced: c.SyncedWithManager()}, c.Cluster(nil)
	o, ok := cluster.Object(key)
	if !ok {
		return s
	}

	s.Ledgers, s.Settings = ledgersOf(o), fmt.Sprint(o.Heads)
	spec := alert.SpecOf(key, o.Fields)
	for _, v := range []alert.Value{spec.URL, spec.Token, spec.Mail.Password, spec.Heartbeat} {
		if secret, ok := cluster.Object(v.Secret); ok {
			s.Settings += fmt.Sprint(" ", secret.Heads)
		}
	}
	return s
}

// SentBy returns the inputs of the alerts that a core's machine has to send.
func SentBy(c *peer.Core) (list []lifecycle.Inputs) {
	self := c.Self().Name
	for _, o := range c.Objects(alert.KindName) {
		seen, ok := c.See(o.Key)
		if ok && !o.Deleted && slices.ContainsFunc(seen.Eval.Steps, func(s lifecycle.StepState) bool { return !s.Target && s.Machine == self }) {
			list = append(list, lifecycle.Inputs{Key: o.Key, ID: o.ID, Fields: seen.Object.Fields, Previous: o.Status(), Machine: self})
		}
	}
	return list
}

// ledgersOf returns the ledgers that managers have written. One from a member could say that a problem was announced.
func ledgersOf(o *lifecycle.Object) (list []decide.Ledger) {
	for _, name := range slices.Sorted(maps.Keys(o.Results)) {
		result := o.Results[name]
		for _, machine := range result.Outputs.Keys(alert.FieldLedgers) {
			if l, ok := decide.Read(result.Outputs, api.Child(alert.FieldLedgers, machine)); ok && !result.Untrusted {
				list = append(list, l)
			}
		}
	}
	return list
}
