package alerts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/alerts/decide"
	"starling.dev/starling/feature/alerts/notify"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/lifecycle/finding"
)

// round is one run of an alert's step. Its methods update status and entries.
type round struct {
	cfg     Config
	memory  *memory
	catalog *api.Catalog
	spec    alert.Spec
	status  alert.Status
	entries []decide.Entry
	waits   []decide.Wait
	// silenced holds the IDs of the entries that a silence covers, also those that were announced before it.
	silenced map[string]bool
}

// beatEvery is a little less than a minute, so that the round at the full minute sends the heartbeat.
const beatEvery = 55 * time.Second

// announce looks at the cluster, and sends the news that an earlier round has stored.
func (r *round) announce(ctx context.Context, all *surveys) error {
	if r.spec.Form == "" {
		r.entries, r.waits = nil, nil
		return nil
	}

	maxAge := r.spec.For / 5
	if slices.ContainsFunc(r.entries, func(e decide.Entry) bool { return e.Repeat }) {
		maxAge = 0 // a survey from before the end of a partition would repeat its problems
	}
	found, err := all.of(ctx, r.cfg, r.spec.Scope(), maxAge)
	if err != nil {
		return err
	}

	stored, tracker := r.entries, &r.memory.tracker
	rules := decide.Rules{Severity: r.spec.Severity, For: r.spec.For, EndAfter: r.spec.EndAfter}
	r.observe(rules, found)
	due := tracker.Due(stored, r.entries, r.cfg.Now())
	if len(due) == 0 {
		return nil
	}

	message := r.message()
	message.Problems = problemsOf(due, r.memory.words)
	fault := r.deliver(ctx, message)
	switch {
	case fault == nil || fault.Partial:
		tracker.Sent(rules, r.cfg.Now())
		r.entries = decide.Delivered(r.entries, due)
	case ctx.Err() == nil: // otherwise an edit or a stop has ended the round
		tracker.Failed(r.cfg.Now(), fault.RetryAfter)
		r.status.Receiver = r.failure(r.status.Receiver, fault)
	}
	return nil
}

func (r *round) observe(rules decide.Rules, found survey) {
	look := decide.Look{At: found.at, Waits: r.waits, Unknown: func(id, witness string) bool {
		object, _ := partsOf(id)
		return found.Hides(object, witness)
	}}

	words, now := map[string]finding.Problem{}, r.cfg.Now()
	problems := slices.Concat(found.Problems, r.overflow())
	silenced := silencedBy(r.catalog, r.spec, problems, now)
	for _, p := range r.causesFirst(problems, silenced) {
		id := storedID(p.ID())
		if _, repeated := words[id]; repeated {
			continue
		}

		words[id] = p
		look.Problems = append(look.Problems, decide.Problem{
			ID: id, Severity: p.Severity, Witnesses: p.Witnesses, Hearsay: p.IsReported(), Untrusted: found.RestsOnMembers(p),
			Reserved: r.isOverflow(p), Selected: r.selects(p), Silenced: silenced[p.ID()],
			Cause: storedID(p.CauseID()), Likely: p.Root.Likely,
		})
	}

	look.Excluded, look.Silenced = r.judgeEntries(words, now)
	r.silenced = look.Silenced
	r.entries, r.memory.overflow = r.memory.tracker.Observe(rules, r.entries, look)
	r.waits = r.memory.tracker.Waits(rules, r.entries)

	kept := map[string]finding.Problem{}
	for _, e := range r.entries {
		p, shown := words[e.ID]
		earlier := r.memory.words[e.ID]
		if !shown || (earlier.Severity == e.Severity && p.Severity != e.Severity) { // a message has the entry's severity
			p = earlier
		}
		kept[e.ID] = p
	}
	r.memory.words = kept
}

func (r *round) isOverflow(p finding.Problem) bool {
	return p.Object == r.spec.Key && p.Code == alert.TooManyProblems
}

func (r *round) selects(p finding.Problem) bool {
	return r.isOverflow(p) || r.spec.SelectsThrough(p.Object, p.Code, p.Affected)
}

// judgeEntries returns the IDs of the entries that the alert no longer covers, and of those that a silence covers. shown holds the
// present problems. An entry that only an earlier sender has seen is judged by its ID.
func (r *round) judgeEntries(shown map[string]finding.Problem, now time.Time) (excluded, silenced map[string]bool) {
	excluded, silenced = map[string]bool{}, map[string]bool{}
	for _, e := range r.entries {
		p, found := shown[e.ID]
		if !found {
			p = r.memory.words[e.ID]
		}

		if p.Code != "" {
			excluded[e.ID], silenced[e.ID] = !r.selects(p), r.spec.SilencedThrough(p.Object, p.Code, now, p.Affected)
			continue
		}

		object, code := partsOf(e.ID)
		if key, err := r.catalog.KeyFromString(object); err == nil {
			p.Object, p.Code = key, code
			excluded[e.ID], silenced[e.ID] = !r.isOverflow(p) && !r.spec.MaySelect(key, code), r.spec.Silenced(key, code, now)
		}
	}
	return excluded, silenced
}

// overflow returns the problem that stands for those without room, if there are any.
func (r *round) overflow() []finding.Problem {
	if r.memory.overflow == 0 {
		return nil
	}
	return []finding.Problem{{Finding: finding.Finding{
		Object: r.spec.Key, Code: alert.TooManyProblems, Severity: finding.Critical,
		Sentence: fmt.Sprintf("there are %d more problems than %s tracks; they are announced as others end", r.memory.overflow, r.spec.Key),
		Remedy:   finding.Run("%s lists all of them.", "peer status"),
	}}}
}

// checkFormat records whether the receiver is known to drop messages in silence.
func (r *round) checkFormat(ctx context.Context) {
	url, _ := r.value(ctx, r.spec.URL) // a delivery reports a missing value
	r.status.Format = r.failure(r.status.Format, notify.Endpoint{URL: url}.Drops())
}

// test sends the test that a person has asked for. It is not retried.
func (r *round) test(ctx context.Context) {
	if r.spec.Test <= r.status.Tested {
		return
	}

	var failure string
	if r.spec.Form != "" {
		message := r.message()
		message.Test = true
		if fault := r.deliver(ctx, message); fault != nil {
			failure = fault.Reason
		}
	}
	r.memory.beaten = time.Time{}
	r.beat(ctx)
	if failure == "" && r.status.Heartbeat.Reason != "" {
		failure = "the heartbeat fails: " + r.status.Heartbeat.Reason
	}

	if ctx.Err() == nil {
		r.status.Tested, r.status.TestFailure = r.spec.Test, failure
	}
}

// beat sends the heartbeat if it is due.
func (r *round) beat(ctx context.Context) {
	if r.spec.Heartbeat.Name == "" {
		r.status.Heartbeat = alert.Failure{}
		return
	}
	if r.cfg.Now().Sub(r.memory.beaten).Abs() < beatEvery {
		return
	}

	began := r.cfg.Now()
	url, fault := r.value(ctx, r.spec.Heartbeat)
	if fault == nil {
		fault = r.cfg.Client.Ping(ctx, url)
	}
	if ctx.Err() == nil {
		r.memory.beaten, r.status.Heartbeat = began, r.failure(r.status.Heartbeat, fault)
	}
}

func (r *round) message() notify.Message {
	return notify.Message{Alert: r.spec.Key.String(), Cluster: r.cfg.Cluster, Sender: r.status.Sender, Time: r.now()}
}

func (r *round) now() time.Time { return r.cfg.Now().UTC().Truncate(time.Second) }

// deliver sends a message to the receiver, and records a success, also a partial one.
func (r *round) deliver(ctx context.Context, m notify.Message) *notify.Error {
	url, noURL := r.value(ctx, r.spec.URL)
	token, noToken := r.value(ctx, r.spec.Token)
	password, noPassword := r.value(ctx, r.spec.Mail.Password)
	fault, to := cmp.Or(noURL, noToken, noPassword), notify.Endpoint{URL: url, Token: token}

	switch client := r.cfg.Client; {
	case fault != nil:
	case r.spec.Form == alert.FormMail:
		fault = client.Mail(ctx, r.spec.Mail, password, m)
	case to.IsDiscord():
		fault = client.Discord(ctx, to, m)
	case r.spec.Form == alert.FormSlack:
		fault = client.Slack(ctx, to, m)
	case r.spec.Form == alert.FormNtfy:
		fault = client.Ntfy(ctx, to, m)
	default:
		fault = client.Webhook(ctx, to, m)
	}

	if fault != nil && !fault.Partial {
		return fault
	}

	r.status.Sent, r.status.Recipient = r.now(), r.failure(r.status.Recipient, fault)
	if m.Test && r.summary().Waiting > 0 { // the receiver may still refuse the waiting messages, so only they can end its failure
		r.memory.tracker.Hurry()
	} else {
		r.status.Receiver = alert.Failure{}
	}
	return fault
}

// value returns a value of a secret, or "" for the zero value.
func (r *round) value(ctx context.Context, v alert.Value) (string, *notify.Error) {
	if v.Name == "" {
		return "", nil
	}

	text, err := r.cfg.Secret(ctx, v.Secret, v.Name)
	if err != nil || text == "" {
		return "", &notify.Error{Reason: fmt.Sprintf("the value %s of %s is missing on %s, or empty", v.Name, v.Secret, r.status.Sender)}
	}
	return text, nil
}

// failure returns the state of deliveries after an attempt, whose fault is nil if it succeeded.
func (r *round) failure(before alert.Failure, fault *notify.Error) alert.Failure {
	switch {
	case fault == nil:
		return alert.Failure{}
	case before.Reason == "":
		return alert.Failure{Reason: fault.Reason, Since: r.now()}
	}
	return alert.Failure{Reason: fault.Reason, Since: before.Since}
}

// summary returns the status with the figures of the entries.
func (r *round) summary() alert.Status {
	s := r.status
	s.Firing, s.Silenced, s.Waiting = nil, nil, 0
	for _, e := range r.entries {
		if e.Waits() {
			s.Waiting++
		}
		if e.Silenced {
			s.Silenced = append(s.Silenced, e.ID)
		} else if e.Ended == 0 {
			s.Firing = append(s.Firing, e.ID)
		}
	}

	if !slices.ContainsFunc(r.entries, func(e decide.Entry) bool { return e.Waits() || (e.Repeat && !r.silenced[e.ID]) }) {
		s.Receiver = alert.Failure{} // no further attempt would end it
	}
	return s
}
