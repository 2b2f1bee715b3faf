package alert

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// TooManyProblems is the code of the notice that an alert sends instead of the problems that exceed its limit.
const TooManyProblems = "TooManyProblems"

const (
	receiverDown     = "ReceiverDown"
	receiverDrops    = "ReceiverDrops"
	recipientRefused = "RecipientRefused"
	heartbeatFails   = "HeartbeatFails"
	onlyUnmatched    = "OnlyUnmatched"
)

func explainer() lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: append([]finding.Doc{
			{Code: receiverDown, Means: "The alert's last message was not delivered. It is kept, and retried. " +
				"Attempts are at most 5 minutes apart, unless the receiver asks for more. After 400, 403, 413 or 422, it is sent " +
				"without causes and remedies."},
			{Code: receiverDrops, Means: "The alert's URL is that of a service that accepts its messages, but is known not to show them, " +
				"such as a workflow of Microsoft Teams. Send mail to the channel instead."},
			{Code: recipientRefused, Means: "The mail server refused a recipient of the alert's last message. Only the others got it."},
			{Code: heartbeatFails, Means: "The last request for the URL of the alert's heartbeat has failed."},
			{Code: onlyUnmatched, Means: "An entry of the alert's only names an object that it does not cover. Only `why` shows that."},
			{Code: TooManyProblems, Means: "More problems are firing than an alert keeps track of. Only its receiver is told that. " +
				"An alert tracks 120, of which 80 may be less than critical."},
			{Code: api.ValueMissing, Means: "A secret lacks a value that the alert needs."},
		}, finding.Retired("Every peer of a cluster sends alerts.", "SenderTooOld")...),
		Findings: findings, Describe: describe,
	}
}

func findings(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	o := of.Object
	if o.Deleted {
		return nil
	}
	if missing := missingValues(s, SpecOf(o.Key, o.Fields)); len(missing) > 0 {
		return missing
	}

	list := unmatched(s, SpecOf(o.Key, o.Fields))
	status, test := StatusOf(o.Results[stepSend].Outputs), "peer alert test "+o.Key.String()
	if f := status.Receiver; f.Reason != "" {
		list = append(list, finding.Finding{
			Code: receiverDown, Severity: finding.Critical, Machine: status.Sender, Since: f.Since,
			Figures:  map[string]string{"waiting": fmt.Sprint(status.Waiting)},
			Sentence: fmt.Sprintf("%s has delivered no message for %s; %s", o.Key, s.Ago(f.Since), f.Reason),
			Remedy: finding.Run("Check the receiver, its address and login, and that "+status.Sender+" reaches it. "+
				"Then run %s. The messages are kept, and retried.", test),
		})
		if SpecOf(o.Key, o.Fields).Form == FormWebhook {
			list[len(list)-1].Remedy.Text += " If a chat answers 400, use spec.slack in place of spec.webhook."
		}
	}
	if f := status.Format; f.Reason != "" {
		list = append(list, finding.Finding{
			Code: receiverDrops, Severity: finding.Warning, Since: f.Since,
			Sentence: fmt.Sprintf("the messages of %s may reach nobody; %s", o.Key, f.Reason),
			Remedy:   finding.Run("Check that %s shows in the channel. If not, use spec.mail with the channel's address.", test),
		})
	}
	if f := status.Recipient; f.Reason != "" && SpecOf(o.Key, o.Fields).Form == FormMail {
		list = append(list, finding.Finding{
			Code: recipientRefused, Severity: finding.Warning, Machine: status.Sender, Since: f.Since,
			Sentence: fmt.Sprintf("the last mail of %s has reached only some recipients; %s", o.Key, f.Reason),
			Remedy:   finding.Run("Correct spec.mail.to, or look for the reason in the mail server's log. Then run %s.", test),
		})
	}
	if f := status.Heartbeat; f.Reason != "" {
		list = append(list, finding.Finding{
			Code: heartbeatFails, Severity: finding.Warning, Machine: status.Sender, Since: f.Since,
			Sentence: fmt.Sprintf("the heartbeat of %s has failed for %s; %s", o.Key, s.Ago(f.Since), f.Reason),
			Remedy:   finding.Run("Check its URL, and that "+status.Sender+" reaches it. Then run %s.", test),
		})
	}
	return list
}

func missingValues(s *lifecycle.Scene, spec Spec) (list []finding.Finding) {
	for _, v := range spec.values() {
		o, exists := s.Cluster.Object(v.Secret)
		if exists && !o.Deleted && o.Fields.Has(api.Child(secret.Values, v.Name)) {
			continue
		}
		list = append(list, finding.Finding{
			Code: api.ValueMissing, Severity: finding.Critical,
			Sentence: fmt.Sprintf("%s needs the value %s of %s, which does not exist", spec.Key, v.Name, v.Secret),
			Remedy:   finding.Run("Pass the value to %s.", fmt.Sprintf("peer secret set %s %s", v.Secret, v.Name)),
		})
	}
	return list
}

// describe implements [lifecycle.Explainer.Describe].
func describe(s *lifecycle.Scene, of lifecycle.Subject) []string {
	o, outputs := of.Object, of.Object.Results[stepSend].Outputs
	spec, status := SpecOf(o.Key, o.Fields), StatusOf(outputs)
	if spec.Form == "" {
		return []string{status.Sender + " sends its heartbeat, and no messages"}
	}

	scope := "the whole cluster"
	if spec.Scope() != "" {
		scope = "the shared objects, such as machines, and the namespace " + spec.Scope()
	} else if len(spec.namespaces) > 0 {
		scope = "the shared objects, such as machines, and the namespaces " + finding.List(spec.namespaces)
	}
	clauses := []string{
		fmt.Sprintf("%s sends the problems of %s by %s%s", status.Sender, scope, spec.Form, filterOf(spec)),
		"firing: " + cmp.Or(listOf(status.Firing, outputs.Int(fieldFiring)), "nothing"),
	}

	if len(status.Silenced) > 0 {
		clauses = append(clauses, "silenced: "+listOf(status.Silenced, outputs.Int(fieldSilenced)))
	}
	if status.Sent.IsZero() {
		clauses = append(clauses, "it has sent no message yet")
	} else {
		clauses = append(clauses, fmt.Sprintf("its last message was sent %s ago", s.Ago(status.Sent)))
	}
	clauses = append(clauses, silences(s, spec)...)
	return append(clauses, fmt.Sprintf("a problem of severity %s or worse fires after %s, and ends once it has been gone for %s",
		spec.Severity, o.Fields.String(fieldFor), o.Fields.String(fieldEndAfter)))
}

// filterOf returns the end of a clause that names an alert's only and except, or "".
func filterOf(spec Spec) (text string) {
	if len(spec.only) > 0 {
		text += ", but only " + finding.List(spec.only)
	}
	if len(spec.except) > 0 {
		text += ", except " + finding.List(spec.except)
	}
	return text
}

// listOf names the first ones of a number of problems.
func listOf(ids []string, all int64) string {
	text := strings.Join(ids, ", ")
	if more := all - int64(len(ids)); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

func silences(s *lifecycle.Scene, spec Spec) (clauses []string) {
	for _, one := range spec.Silences {
		if !s.Now.Before(one.Until) {
			continue
		}

		author := cmp.Or(s.Author(spec.Key, api.Child(FieldSilences, one.Name)), "somebody")
		clause := fmt.Sprintf("%s silenced %s until %s", author, cmp.Or(finding.List(one.Match), "everything"),
			one.Until.UTC().Format(time.DateTime+" MST"))
		if one.Note != "" {
			clause += fmt.Sprintf(" (%q)", one.Note)
		}
		clauses = append(clauses, clause)
	}
	return clauses
}
