package alert

import (
	"slices"

	"starling.dev/starling/api"
)

// The fields that commands and the sender use.
const (
	// FieldSilences has the silences by name. It is outside of the spec, so that an apply keeps them.
	FieldSilences = "lifecycle.silences"
	// FieldTest counts the test messages that people have asked for.
	FieldTest = "lifecycle.test"
	// FieldLedgers has each sender's record of the announced problems, by machine.
	FieldLedgers = "status.ledgers"
)

const (
	groupMail      = "spec.mail"
	fieldServer    = groupMail + ".server"
	fieldUser      = groupMail + ".user"
	fieldPassword  = groupMail + ".password"
	fieldTLS       = groupMail + ".tls"
	fieldToken     = "spec.token"
	fieldHeartbeat = "spec.heartbeat"

	fieldFor        = "spec.for"
	fieldEndAfter   = "spec.endAfter"
	fieldNamespaces = "spec.namespaces"
	fieldOnly       = "spec.only"
	fieldExcept     = "spec.except"

	fieldSender   = "status.sender"
	fieldFiring   = "status.firing"
	fieldSilenced = "status.silenced"
	fieldWaiting  = "status.waiting"
	fieldSent     = "status.sent"
	groupProblems = "status.problems"
	groupFailures = "status.failures"
	groupTest     = "status.test"
)

// The forms of messages. Each is the name of a field of the spec.
const (
	FormWebhook = "webhook"
	FormSlack   = "slack"
	FormNtfy    = "ntfy"
	FormMail    = "mail"
)

// The values of spec.mail.tls.
const (
	TLSStart    = "starttls"
	TLSImplicit = "tls"
	TLSNone     = "none"
)

const patternForms = "Each is a code (ImageNotFound), a kind (volume), an object (deployment/shop/web), or an object with a code " +
	"(machine/m1:DiskFull). A * stands for any text. " +
	"An object without a namespace matches in all. A silent machine is selected too while a selected object waits for it."

var table = api.Table{
	Name: KindName, Plural: "alerts", Namespaced: true, Level: 3, Rules: rules,
	Columns: []string{fieldFiring, fieldSilenced, fieldWaiting, fieldSent},
	Doc: "An Alert sends a message when a problem has lasted a while, and another when it is over. In the namespace default it covers " +
		"the whole cluster. In any other, it covers that namespace and the machines. " +
		"It takes the role privileged to create one, to change its receiver, and for any change in default. Problems that are due " +
		"together share a message. While messages follow each other, the pause between them doubles up to 5 minutes, unless a new " +
		"problem is critical. A problem is sent again if it becomes more severe. Each side of a partition that has a manager sends " +
		"its own messages.",
	Fields: slices.Concat(receiverFields, selectionFields, statusFields, []api.Field{
		{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady}, Doc: "The alert's target."},
	}),
	Groups: []api.Group{
		{Path: "spec", Doc: "The desired state, which people write."},
		{Path: groupMail, Doc: "Sends the messages as mail, through an SMTP server."},
		{Path: "lifecycle", Doc: "The point of its lifecycle that the alert should reach, and what commands have asked of it."},
		{Path: FieldSilences, Doc: "Problems that are not announced for a time, by name. `peer alert silence` writes them."},
		{Path: FieldSilences + ".*", Key: api.KeyName, Doc: "One silence."},
		{Path: "status", Doc: "The observed state, which loops write."},
		{Path: groupProblems, Doc: "The IDs of the worst problems."},
		{Path: groupFailures, Doc: "Why deliveries fail: those to the receiver, to one recipient of mail, and those of the heartbeat."},
		{Path: groupFailures + ".*", Key: api.KeyName, Doc: "One kind of delivery."},
		{Path: groupTest, Doc: "The result of the last `peer alert test`."},
		{Path: FieldLedgers, Doc: "The state of each machine that has been the sender. A new sender continues from it."},
		{Path: FieldLedgers + ".*", Key: api.KeyName, Doc: "The record of one machine."},
	},
	Moved: map[string]string{
		"spec.url":      "write webhook, slack or ntfy, as in webhook: \"${secret/alerts:url}\"",
		"spec.email":    "write mail: {to: [ops@example.com], server: \"smtp.example.com:587\"}",
		"spec.codes":    "write only: [CODE], or except: [CODE]",
		"spec.kinds":    "write only: [KIND], or except: [KIND]",
		"spec.objects":  "write only: [KIND/NAME], or except: [KIND/NAME]",
		"spec.silences": "use `peer alert silence`, or write lifecycle.silences",
	},
}

var receiverFields = []api.Field{
	{Path: "spec." + FormWebhook, Type: api.TypeString,
		Doc: "The URL that gets the messages as JSON. Like all URLs and passwords here, it is in a secret: ${secret/alerts:url}. " +
			"Redirects are not followed. A problem lists up to 100 objects in `affected`. A resolved one has `ended`, and `missed` " +
			"if its beginning was not delivered. A test has `test`, and no problems."},
	{Path: "spec." + FormSlack, Type: api.TypeString,
		Doc: "The URL of an incoming webhook of Slack, or of a chat that accepts the same form. " +
			"A URL of Discord is adapted; that was not tried with the real service."},
	{Path: "spec." + FormNtfy, Type: api.TypeString, Doc: "The URL of an ntfy topic."},
	{Path: fieldToken, Type: api.TypeString, Doc: "A bearer token for that URL. " +
		"A login in the URL works too."},
	{Path: groupMail + ".to", Type: api.TypeStrings, Doc: "The addresses of the recipients."},
	{Path: groupMail + ".from", Type: api.TypeString, Computed: "user if that is an address, or else the first recipient",
		Doc: "The address of the sender."},
	{Path: fieldServer, Type: api.TypeString, Doc: "The SMTP server, as in smtp.example.com:587. The default port is 587."},
	{Path: fieldUser, Type: api.TypeString, Doc: "The name for the login."},
	{Path: fieldPassword, Type: api.TypeString, Doc: "The password for the login, as in ${secret/alerts:smtp}."},
	{Path: fieldTLS, Type: api.TypeString, Enum: []string{TLSStart, TLSImplicit, TLSNone}, Computed: "tls on port 465, or else starttls",
		Doc: "How the connection is encrypted. A login needs encryption."},
	{Path: fieldHeartbeat, Type: api.TypeString,
		Doc: "A URL that is requested every minute, so that a service outside notices when the whole cluster is gone. " +
			"The requests also stop while the sender can't write to its disk."},
}

var selectionFields = []api.Field{
	{Path: "spec.severity", Type: api.TypeString, Default: `"warning"`, Enum: []string{"notice", "warning", "critical"},
		Doc: "The least severity of the problems that are announced."},
	{Path: fieldNamespaces, Type: api.TypeStrings,
		Doc: "Limits an alert of the namespace default to these namespaces. Problems of machines still count."},
	{Path: fieldOnly, Type: api.TypeStrings, Doc: "Limits the alert to these problems. " + patternForms},
	{Path: fieldExcept, Type: api.TypeStrings, Doc: "Problems that are never announced, in the forms of only."},
	{Path: fieldFor, Type: api.TypeDuration, Default: `"2m"`, Doc: "How long a problem must last before it is announced. " +
		"The message comes up to 45 seconds later."},
	{Path: fieldEndAfter, Type: api.TypeDuration, Default: `"2m"`,
		Doc: "How long a problem must be gone before its end is announced. It doubles for a problem that keeps returning. " +
			"No problem ends while a machine that works for its object is silent."},

	{Path: FieldSilences + ".*.match", Type: api.TypeStrings, Doc: "The problems, in the forms of spec.only. By default, all. " +
		"The silence of a cause covers its effects, unless those are more severe. The end of an announced problem is still sent."},
	{Path: FieldSilences + ".*.until", Type: api.TypeTime, Required: true, Doc: "The end of the silence."},
	{Path: FieldSilences + ".*.note", Type: api.TypeString, Doc: "The reason. `peer why` shows it with its author."},
	{Path: FieldTest, Type: api.TypeInt, Doc: "A counter that `peer alert test` increments."},
}

var statusFields = []api.Field{
	{Path: fieldSender, Type: api.TypeString, Owner: loop, Doc: "The machine that sends the messages."},
	{Path: fieldFiring, Type: api.TypeInt, Owner: loop, Doc: "The number of problems that have lasted long enough, and are not over."},
	{Path: fieldSilenced, Type: api.TypeInt, Owner: loop, Doc: "The number of further problems that a silence holds back."},
	{Path: fieldWaiting, Type: api.TypeInt, Owner: loop, Doc: "The number of beginnings and ends that the receiver has not got yet."},
	{Path: fieldSent, Type: api.TypeTime, Owner: loop, Doc: "When the receiver last accepted a message."},
	{Path: groupProblems + ".firing", Type: api.TypeStrings, Owner: loop, Doc: "Up to 20 problems that are firing."},
	{Path: groupProblems + ".silenced", Type: api.TypeStrings, Owner: loop, Doc: "Up to 20 problems that are silenced."},
	{Path: groupFailures + ".*.reason", Type: api.TypeString, Owner: loop, Doc: "Why the last attempt failed."},
	{Path: groupFailures + ".*.since", Type: api.TypeTime, Owner: loop, Doc: "When the first attempt failed."},
	{Path: groupTest + ".number", Type: api.TypeInt, Owner: loop, Doc: "The value of lifecycle.test that was last handled."},
	{Path: groupTest + ".failure", Type: api.TypeString, Owner: loop, Doc: "Why the test failed, if it did."},
	{Path: FieldLedgers + ".*.versions", Type: api.TypeJSON, Owner: loop, Doc: "The records of all senders that this one includes."},
	{Path: FieldLedgers + ".*.entries", Type: api.TypeJSON, Owner: loop, Doc: "The problems, each with its last delivered message."},
	{Path: FieldLedgers + ".*.waits", Type: api.TypeJSON, Owner: loop, Doc: "The problems that have just begun or gone, and since when."},
}
