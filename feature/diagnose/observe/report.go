package observe

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle/finding"
)

// The limits of a board's record of one other machine.
const (
	maxFindings    = 256
	maxFindingSize = 8 << 10
)

// maxSkew is how far a clock may be from those of most machines. It is far more than an exchange can take.
const maxSkew = 30 * time.Second

// take stores a machine's report that arrived at a time, unless a later one is known. It converts the times to this machine's clock.
func (m *member) take(name string, r *apiv1.Observations, at time.Time, untrusted bool) {
	m.ahead, m.timed = time.UnixMilli(r.GetTimeMs()).Sub(at), true
	if m.report != nil && m.report.run == r.GetRun() && m.report.version > r.GetVersion() {
		return
	}

	m.report = &report{run: r.GetRun(), version: r.GetVersion()}
	for _, f := range r.GetFindings() {
		if len(m.report.found) == maxFindings || proto.Size(f) > maxFindingSize || !mayReport(name, f, untrusted) {
			continue
		}
		f = proto.CloneOf(f)
		f.Machine = name // a member speaks only for itself
		if untrusted {
			confine(f)
		}
		if m.ahead.Abs() > maxSkew {
			f.SinceMs, f.ObservedMs = f.SinceMs-m.ahead.Milliseconds(), f.ObservedMs-m.ahead.Milliseconds()
		}
		m.report.found = append(m.report.found, decode(f))
	}
}

// mayReport reports whether a machine can have observed a finding. It knows about itself, and about the objects that it works for.
func mayReport(machine string, f *apiv1.Finding, untrusted bool) bool {
	table := kinds.Catalog().Table(f.GetObject().GetKind())
	if table.IsMachine {
		return f.GetObject().GetName() == machine
	}
	if code := f.GetCode(); code == finding.LogShippingFailed || code == finding.LogLinesLost { // each machine ships its own logs
		return table.HoldsValues && f.GetObject().GetNamespace() == api.DefaultNamespace && f.GetObject().GetName() == logs.Shipping
	}
	isAboutSilence := f.GetCode() == finding.PeerStopped || f.GetCode() == finding.PathBroken // an object can have a machine's name
	return (observable()[table.Name] && !isAboutSilence) || (!untrusted && slices.Contains(byExecutor()[table.Name], f.GetCode()))
}

// byExecutor returns the codes that executors report, by kind.
var byExecutor = sync.OnceValue(func() map[string][]string {
	codes := map[string][]string{}
	for _, k := range kinds.All() {
		codes[k.Table.Name] = k.Explainer.ByExecutor
	}
	return codes
})

// observable returns the names of the kinds about whose objects machines report.
var observable = sync.OnceValue(func() map[string]bool {
	names := map[string]bool{}
	for _, k := range kinds.All() {
		names[k.Table.Name] = k.Table.OnMachine || k.Explainer.Observed
	}
	return names
})

// Own returns the findings of this machine's checks, and the clocks that are wrong. They must not be modified.
func (b *Board) Own(self string) []finding.Finding {
	found, _ := b.local.current()
	found = append(found, b.local.stuck(self, b.cfg.Now())...)

	b.mu.Lock()
	defer b.mu.Unlock()
	return append(found, b.clocksLocked(self)...)
}

// All returns the findings of all connected machines, and the stop notices of the others. A machine that could not be asked is
// itself a finding.
func (b *Board) All(self string) (list []finding.Finding) {
	found := b.Own(self)
	own := len(found)

	b.mu.Lock()
	defer b.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(b.others)) {
		m := b.others[name]
		if _, stops := m.stopNotice(); m.report != nil && !stops { // otherwise the report is that of an earlier run, or soon will be
			found = append(found, m.report.found...)
		}
		if m.failure != nil {
			list = append(list, unavailable(name, m.failure))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(b.stopped)) {
		found = append(found, b.stopped[name])
	}

	for i, f := range found {
		if i >= own && b.cfg.Untrusted(f.Machine) {
			list = append(list, attributed(f))
		} else {
			list = append(list, InSentences(f))
		}
	}
	return oncePerToken(list, b.cfg.Untrusted)
}

// unavailable describes a connected machine that gave no findings. A machine behind a firewall connects to the others,
// so it looks healthy although they can't call it.
func unavailable(machine string, err error) finding.Finding {
	reason := rpc.Message(err)
	f := finding.Finding{
		Object: api.Key{Kind: "Machine", Name: machine}, Code: finding.ChecksUnavailable, Severity: finding.Warning, Machine: machine,
	}
	switch {
	case connect.CodeOf(err) == connect.CodeUnavailable:
		reason = "no new connection to its peer succeeds"
		f.Remedy = finding.Run("If this lasts, a firewall may block the peer's TCP port on "+machine+" (7947 by default), or the path "+
			"may drop large packets. Run %s there.", "peer doctor")
	}
	f.Sentence = fmt.Sprintf("the checks of %s are not available: %s", machine, reason)
	return f
}

// clocksLocked reports the machines whose clock is far from the median. Two machines have no majority, so both count.
// Untrusted machines have no say in the median, unless no other is known.
func (b *Board) clocksLocked(self string) (found []finding.Finding) {
	ahead := map[string]time.Duration{self: 0}
	for name, m := range b.others {
		if m.timed {
			ahead[name] = m.ahead
		}
	}

	voting := maps.Clone(ahead)
	maps.DeleteFunc(voting, func(name string, _ time.Duration) bool { return b.cfg.Untrusted(name) })
	if len(voting) == 0 {
		voting = ahead
	}

	all := slices.Sorted(maps.Values(voting))
	low, high := all[(len(all)-1)/2], all[len(all)/2]
	for _, name := range slices.Sorted(maps.Keys(ahead)) {
		skew, way := ahead[name]-low, "ahead of"
		if behind := high - ahead[name]; behind > skew {
			skew, way = behind, "behind"
		}
		if skew <= maxSkew {
			continue
		}

		skew = skew.Round(10 * time.Second)
		found = append(found, finding.Finding{
			Topic: "machine/" + name, Object: api.Key{Kind: "Machine", Name: name}, Machine: name,
			Code: api.ClockSkew, Severity: finding.Warning, Figures: map[string]string{"seconds": fmt.Sprint(skew.Seconds())},
			Sentence: fmt.Sprintf("its clock is %s %s those of other machines, which shifts schedules and certificates", skew, way),
			Remedy:   finding.Advise("check the time with `timedatectl`, and run a time service such as systemd-timesyncd"),
		})
	}
	return found
}
