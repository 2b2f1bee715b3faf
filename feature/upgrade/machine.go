package upgrade

import (
	"time"

	"starling.dev/starling/api"
)

// The phases of a machine's upgrade.
const (
	Paused   = "paused"   // it is left out until a person continues
	Waiting  = "waiting"  // for its turn, or for the release
	Checking = "checking" // the new program runs on probation
	Done     = "done"
	Failed   = "failed" // the old program runs
)

// Request asks a machine to run another version.
type Request struct {
	// Number is greater than that of all earlier requests. A machine tries each request once. It follows the
	// clock, so that requests on two sides of a partition differ.
	Number int64
	// From is the version that the machine ran when it was asked. The request doesn't apply to any other.
	From, To string
	Digest   string // of the archive for the machine's architecture
	Paused   bool
	// Check is how long the probation lasts, and Timeout how long the machine may be unhealthy during it.
	Check, Timeout time.Duration
}

const requestField, reportField = "lifecycle.upgrade.", "status.upgrade."

func (r Request) fields() api.Fields {
	return api.Fields{
		requestField + "request": api.Int(r.Number), requestField + "paused": api.Bool(r.Paused),
		requestField + "from": api.Str(r.From), requestField + "to": api.Str(r.To), requestField + "digest": api.Str(r.Digest),
		requestField + "check": api.Str(api.FormatDuration(r.Check)), requestField + "timeout": api.Str(api.FormatDuration(r.Timeout)),
	}
}

// Machine is a member of the cluster, with the state of its upgrade.
type Machine struct {
	Name, Version, Arch string
	Alive               bool
	Request
	Phase  string // empty if no upgrade was requested
	Reason string // why it failed
}

// MachineOf reads a machine's fields and status.
func MachineOf(name string, alive bool, f, status api.Fields) Machine {
	m := Machine{Name: name, Alive: alive, Version: status.String("status.version"), Arch: status.String("status.architecture"), Request: Request{
		Number: f.Int(requestField + "request"), Paused: f.Bool(requestField + "paused"),
		From: f.String(requestField + "from"), To: f.String(requestField + "to"), Digest: f.String(requestField + "digest"),
		Check: f.Duration(requestField + "check"), Timeout: f.Duration(requestField + "timeout"),
	}}
	phase, tried := status.String(reportField+"phase"), status.Int(reportField+"request") == m.Number
	switch {
	case phase == Checking:
		m.Phase = Checking
	case m.To == "":
	case m.Version == m.To:
		m.Phase = Done
	case tried && phase == Failed:
		m.Phase, m.Reason = Failed, status.String(reportField+"reason")
	case tried || m.Paused || m.Version != m.From:
		m.Phase, m.Paused = Paused, true
	default:
		m.Phase = Waiting
	}
	return m
}

// waitsFor returns the machine that m has to wait for, if there is one. Machines go in the order of their names.
// All wait while one is on probation, has failed or is silent, unless a person has left that one out.
func (m Machine) waitsFor(all []Machine) (Machine, bool) {
	for _, o := range all {
		included := o.To != "" && !o.Paused
		stuck := !o.Alive || o.Phase == Failed
		if o.Name != m.Name && (o.Alive && o.Phase == Checking || included && (stuck || o.Phase == Waiting && o.Name < m.Name)) {
			return o, true
		}
	}
	return Machine{}, false
}

// describe returns the state of m's upgrade, for people.
func (m Machine) describe(all []Machine) string {
	other, waits := m.waitsFor(all)
	switch {
	case m.Phase == "":
		return "none requested"
	case m.Phase == Failed:
		return "failed to run " + m.To + ": " + m.Reason
	case !m.Alive:
		return m.Phase + "; the machine is silent"
	case m.Phase == Paused:
		return "paused; `peer upgrade finish` upgrades it to " + m.To
	case m.Phase != Waiting:
		return m.Phase
	case waits:
		return "waiting for " + other.Name
	}
	return "preparing " + m.To
}
