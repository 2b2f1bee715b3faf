package alert_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
)

const ntfy = `ntfy: "${secret/alerts:url}"`

func parse(spec string) (api.Fields, error) {
	specs, err := kinds.Catalog().ParseYAML("alert.yaml", []byte("kind: Alert\nname: ops\nspec: {"+spec+"}"))
	if err != nil {
		return nil, err
	}
	return kinds.Catalog().Effective(alert.KindName, specs[0].Fields), nil
}

func fields(t *testing.T, spec string) api.Fields {
	t.Helper()
	f, err := parse(spec)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func key(namespace string) api.Key {
	return api.Key{Kind: alert.KindName, Namespace: namespace, Name: "ops"}
}

func TestMistakesAreRefusedWithTheirRemedy(t *testing.T) {
	const mail = "mail: {to: [a@example.com], server: smtp.example.com"
	for spec, want := range map[string]string{
		"for: 1m":                               "needs a receiver",
		`ntfy: "https://example.com/s3cret"`:    "peer secret set alerts NAME",
		`ntfy: "https://${secret/a:b}/s3cret"`:  "peer secret set alerts NAME",
		ntfy + `, slack: "${secret/a:b}"`:       "one Alert for each receiver",
		ntfy + ", only: [web]":                  "as in deployment/web",
		ntfy + ", only: [deployments/web]":      "write the kind as deployment",
		ntfy + ", except: [Volume]":             "in lower case",
		ntfy + `, except: [""]`:                 "selects no problem",
		ntfy + `, namespaces: ["*"]`:            "leave the field out",
		ntfy + ", for: 100h":                    "is not between",
		"mail: {to: [a@example.com]}":           "smtp.example.com:587",
		"mail: {server: smtp.example.com}":      "needs a recipient",
		mail + `, from: "a@b\r\nBcc: c@d"}`:     "not a mail address",
		mail + ", user: a}":                     "needs a password",
		mail + ", user: a, password: s3cret}":   "peer secret set alerts NAME",
		mail + `}, token: "${secret/a:b}"`:      "only webhook, slack and ntfy",
		`mail: {to: [a@b], server: "smtp://x"}`: "smtp.example.com:587",

		mail + `, tls: none, user: a, password: "${secret/a:b}"}`: "clear text",
	} {
		_, err := parse(spec)
		message, _, _ := strings.Cut(fmt.Sprint(err), " 3 | ") // the rest shows the line of the user's file
		if !strings.Contains(message, want) || strings.Contains(message, "s3cret") {
			t.Errorf("%s: got %v, want %q", spec, err, want)
		}
	}
}

func TestMailHasTheUsualDefaults(t *testing.T) {
	for spec, want := range map[string]string{
		"server: h":            "h:587 starttls a@example.com",
		`server: "h:465"`:      "h:465 tls a@example.com",
		"server: h, tls: tls":  "h:465 tls a@example.com",
		`server: "[fd00::1]"`:  "[fd00::1]:587 starttls a@example.com",
		"server: h, tls: none": "h:25 none a@example.com",

		`server: h, user: me@example.com, password: "${secret/a:b}"`: "h:587 starttls me@example.com",
	} {
		m := alert.SpecOf(key("default"), fields(t, "mail: {to: [a@example.com], "+spec+"}")).Mail
		if got := fmt.Sprint(m.Server, " ", m.TLS, " ", m.From); got != want {
			t.Errorf("%s: got %s, want %s", spec, got, want)
		}
	}
}

func TestSelection(t *testing.T) {
	web, machine := api.Key{Kind: "Deployment", Namespace: "shop", Name: "web"}, api.Key{Kind: "Machine", Name: "m1"}
	for spec, want := range map[string][2]bool{
		"":                                       {true, true},
		"namespaces: [blog]":                     {false, true},
		"only: [ImageNotFound]":                  {true, false},
		`only: ["Image*", machine]`:              {true, true},
		"only: [deployment/web]":                 {true, false},
		"only: [deployment/default/web]":         {false, false},
		`only: ["*/shop/*"]`:                     {true, false},
		`only: ["deployment/w*b:ImageNotFound"]`: {true, false},
		`only: ["deployment/web*b"]`:             {false, false},
		`except: ["machine/m1:DiskFull:disk"]`:   {true, false},
		`except: ["machine/m1:ClockSkew"]`:       {true, true},
	} {
		s := alert.SpecOf(key("default"), fields(t, ntfy+", "+spec))
		if got := [2]bool{s.Selects(web, "ImageNotFound"), s.Selects(machine, "DiskFull")}; got != want || s.Selects(s.Key, "ReceiverDown") {
			t.Errorf("%s: got %v, want %v", spec, got, want)
		}
	}
}

func TestASilentMachineIsSelectedThroughWhatWaitsForIt(t *testing.T) {
	machine, now := api.Key{Kind: "Machine", Name: "m1"}, time.Unix(0, 0)
	waiting := []api.Key{{Kind: "Job", Namespace: "shop", Name: "a"}, {Kind: "Job", Namespace: "blog", Name: "b"}}
	for _, c := range []struct {
		spec, silence      string
		selected, silenced bool
	}{
		{"", "job", true, false},
		{"only: [job/a]", "job/b", true, false},
		{"only: [job/a]", "job/a", true, true},
		{"only: [job/a]", "machine/m1", true, true},
		{"only: [job]", "job/a", true, false},
		{"only: [job/a, machine]", "job", true, false},
		{"only: [job/c]", "job", false, false},
		{`only: ["job/a:JobFailed"]`, "job", false, false},
		{"only: [job/a], namespaces: [blog]", "volume", false, false},
		{"only: [job], except: [job/a, job/b]", "volume", false, false},
		{"only: [job], except: [machine/m1]", "volume", false, false},
	} {
		s := alert.SpecOf(key("default"), fields(t, ntfy+", "+c.spec))
		s.Silences = []alert.Silence{{Match: []string{c.silence}, Until: now.Add(time.Hour)}}
		selected := s.SelectsThrough(machine, api.MachineSilent, waiting)
		silenced := s.SilencedThrough(machine, api.MachineSilent, now, waiting)
		if selected != c.selected || silenced != c.silenced {
			t.Errorf("%q with a silence of %s: selected %v, silenced %v", c.spec, c.silence, selected, silenced)
		}
	}
}

func TestOnlyThePrivilegedChooseAReceiverOrControlAnAlertForAll(t *testing.T) {
	before, cluster := fields(t, ntfy+`, token: "${secret/token:t}"`), kindtest.NewCluster()
	for _, namespace := range []string{"default", "shop"} {
		cluster.All = append(cluster.All, &lifecycle.Object{Key: key(namespace), Fields: before})
	}
	with := func(path, value string) api.Fields {
		f := before.Clone()
		f[path] = api.Str(value)
		return f
	}

	for name, c := range map[string]struct {
		edit       lifecycle.Edited
		privileged bool
	}{
		"a new alert":          {lifecycle.Edited{Key: key("shop"), After: before}, true},
		"another URL":          {lifecycle.Edited{Key: key("shop"), Before: before, After: with("spec.ntfy", "${secret/mine:url}")}, true},
		"a heartbeat":          {lifecycle.Edited{Key: key("shop"), Before: before, After: with("spec.heartbeat", "${secret/mine:url}")}, true},
		"the secret of a URL":  {lifecycle.Edited{Key: secret.Key("shop", "alerts")}, true},
		"the secret of tokens": {lifecycle.Edited{Key: secret.Key("shop", "token")}, false},
		"another severity":     {lifecycle.Edited{Key: key("shop"), Before: before, After: with("spec.severity", "notice")}, false},
		"a deletion":           {lifecycle.Edited{Key: key("shop"), Before: before, Deletes: true}, false},

		"the cluster's severity": {lifecycle.Edited{Key: key("default"), Before: before, After: with("spec.severity", "notice")}, true},
		"the cluster's token":    {lifecycle.Edited{Key: secret.Key("default", "token")}, true},
		"the cluster's deletion": {lifecycle.Edited{Key: key("default"), Before: before, Deletes: true}, true},
	} {
		if why := alert.Kind().Admission.Privilege(&lifecycle.Draft{Cluster: cluster}, c.edit); (why != "") != c.privileged {
			t.Errorf("%s: %q", name, why)
		}
	}
}

func FuzzSpec(f *testing.F) {
	f.Add("deployment/shop/w*:Image*:x", "${secret/a:b}")
	f.Add("**:", "[::1]:25")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		spec := api.Fields{"spec.only": api.List(pattern), "spec.except": api.List(pattern), "spec.mail.server": api.Str(text)}
		spec["spec.heartbeat"], spec["spec.mail.to"] = api.Str(text), api.List(text)
		kinds.Catalog().Validate(alert.KindName, spec)

		if alert.SpecOf(key("default"), spec).Selects(api.Key{Kind: "Site", Namespace: "shop", Name: text}, "RouteDown") {
			t.Errorf("%q selects a problem that it excepts", pattern)
		}
	})
}

func TestUnknownKindsAndCodesGetAWarning(t *testing.T) {
	builtin := map[string]lifecycle.Kind{}
	for _, k := range kinds.All() {
		builtin[k.Table.Name] = k
	}
	database := lifecycle.Edited{Key: api.Key{Kind: "Kind", Name: "database"}, After: api.Fields{}}
	d := &lifecycle.Draft{Cluster: kindtest.NewCluster(), Kinds: builtin, Edits: []lifecycle.Edited{database}}

	for spec, want := range map[string]string{
		"only: [Jobfailed]":               "did you mean JobFailed?",
		"except: [deploymnt/crash]":       "no kind deploymnt; did you mean deployment?",
		`only: ["machine/m1:PathBrokn"]`:  "did you mean PathBroken?",
		"only: [databse/main]":            "did you mean database?",
		`only: ["Zebra*"]`:                "unless a custom loop has the code Zebra*",
		`only: ["Image*", "*/shop/*"]`:    "",
		"only: [RunLate, database/main]":  "",
		"except: [job, HeldUp, DiskFull]": "",
	} {
		got := strings.Join(alert.Kind().Admission.Warn(d, lifecycle.Edited{Key: key("default"), After: fields(t, ntfy+", "+spec)}), "\n")
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", spec, got, want)
		}
	}
}

func TestTheDescriptionNamesTheFilter(t *testing.T) {
	o := &lifecycle.Object{Key: key("default"), Fields: fields(t, ntfy+", only: [JobFailed], except: [job/test]")}
	got := alert.Kind().Explainer.Describe(&lifecycle.Scene{}, lifecycle.Subject{Object: o})[0]
	if !strings.HasSuffix(got, "by ntfy, but only JobFailed, except job/test") {
		t.Errorf("got %q", got)
	}
}

func TestARefusedRecipientIsAFinding(t *testing.T) {
	status := alert.Status{Recipient: alert.Failure{Reason: "the server refuses the recipient ops@typo.example"}}
	o := &lifecycle.Object{
		Key: key("default"), Fields: fields(t, `mail: {to: [ops@typo.example], from: peer@example.com, server: "mail.example:587"}`),
		Results: map[string]lifecycle.Result{"send": {Outputs: status.Fields()}},
	}
	got := alert.Kind().Explainer.Findings(&lifecycle.Scene{Cluster: kindtest.NewCluster()}, lifecycle.Subject{Object: o})
	if len(got) != 1 || got[0].Code != "RecipientRefused" || !strings.Contains(got[0].Sentence, "ops@typo.example") {
		t.Errorf("got %v", got)
	}
}
