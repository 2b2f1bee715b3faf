package alert

import (
	"cmp"
	"net"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle/finding"
)

// Spec holds what people have written about an alert.
type Spec struct {
	Key api.Key
	// Form is one of the Form constants, or "" if the alert has only a heartbeat.
	Form string
	// URL and Token are those of a form other than mail. Token and Heartbeat may be zero.
	URL, Token, Heartbeat Value
	Mail                  Mail

	Severity      finding.Severity
	For, EndAfter time.Duration
	Silences      []Silence
	Test          int64

	namespaces, only, except []string
}

// Value names one value of a secret.
type Value struct {
	Secret api.Key
	Name   string
}

// Mail holds the fields of spec.mail, with their defaults.
type Mail struct {
	To                      []string
	From, Server, TLS, User string
	Password                Value
}

// Silence holds back some problems for a time.
type Silence struct {
	Name, Note string
	Match      []string // empty for all problems
	Until      time.Time
}

var urlForms = []string{FormWebhook, FormSlack, FormNtfy}

// SpecOf reads the fields of an alert, which must include the defaults.
func SpecOf(key api.Key, f api.Fields) Spec {
	value := func(path string) Value { return parseValue(key.Namespace, f.String(path)) }
	s := Spec{
		Key: key, Token: value(fieldToken), Heartbeat: value(fieldHeartbeat),
		Severity: finding.ParseSeverity(f.String("spec.severity")), For: f.Duration(fieldFor), EndAfter: f.Duration(fieldEndAfter),
		Test: f.Int(FieldTest), namespaces: f.Strings(fieldNamespaces), only: f.Strings(fieldOnly), except: f.Strings(fieldExcept),
	}

	if forms := formsOf(f); len(forms) > 0 { // a merge can leave several
		s.Form = forms[0]
	}
	if s.Form == FormMail {
		s.Mail = mailOf(f)
		s.Mail.Password = value(fieldPassword)
	} else if s.Form != "" {
		s.URL = value("spec." + s.Form)
	}

	for _, name := range f.Keys(FieldSilences) {
		one := f.Sub(api.Child(FieldSilences, name))
		s.Silences = append(s.Silences, Silence{Name: name, Note: one.String("note"), Match: one.Strings("match"), Until: one.Time("until")})
	}
	return s
}

func formsOf(f api.Fields) []string {
	forms := slices.DeleteFunc(slices.Clone(urlForms), func(form string) bool { return !f.Has("spec." + form) })
	if len(f.Sub(groupMail)) > 0 {
		forms = append(forms, FormMail)
	}
	return forms
}

func mailOf(f api.Fields) Mail {
	m := Mail{To: f.Strings(groupMail + ".to"), Server: f.String(fieldServer), User: f.String(fieldUser), TLS: f.String(fieldTLS)}
	if _, _, err := net.SplitHostPort(m.Server); err != nil {
		port := cmp.Or(map[string]string{TLSImplicit: "465", TLSNone: "25"}[m.TLS], "587")
		m.Server = net.JoinHostPort(strings.Trim(m.Server, "[]"), port)
	}
	if m.TLS == "" && strings.HasSuffix(m.Server, ":465") {
		m.TLS = TLSImplicit
	}
	m.TLS = cmp.Or(m.TLS, TLSStart)

	switch m.From = f.String(groupMail + ".from"); {
	case m.From != "":
	case isAddress(m.User):
		m.From = m.User
	case len(m.To) > 0:
		m.From = m.To[0]
	}
	return m
}

// parseValue reads a reference such as ${secret/alerts:url}. It returns the zero value for any other text.
func parseValue(namespace, text string) Value {
	rest, begins := strings.CutPrefix(text, "${secret/")
	rest, ends := strings.CutSuffix(rest, "}")
	name, value, _ := strings.Cut(rest, ":")
	if !begins || !ends || api.CheckName(name) != nil || value == "" || strings.ContainsAny(value, "{}$") {
		return Value{}
	}
	return Value{secret.Key(namespace, name), value}
}

// values returns the values of secrets that the alert needs.
func (s Spec) values() []Value {
	return slices.DeleteFunc([]Value{s.URL, s.Token, s.Mail.Password, s.Heartbeat}, func(v Value) bool { return v.Name == "" })
}

// Scope returns the only namespace whose objects the alert may see, or "" if it sees all.
func (s Spec) Scope() string {
	if s.Key.Namespace == api.DefaultNamespace {
		return ""
	}
	return s.Key.Namespace
}

// Selects reports whether a problem is one for the alert, whatever its severity. The alert's own problems never are.
func (s Spec) Selects(object api.Key, code string) bool { return s.SelectsThrough(object, code, nil) }

// SelectsThrough is like [Spec.Selects]. It also selects a machine that is silent or lacks a majority through the affected objects,
// which wait for it.
func (s Spec) SelectsThrough(object api.Key, code string, affected []api.Key) bool {
	return s.covers(object, code) && (s.wants(object, code) || len(s.wantedAmong(object, code, affected)) > 0)
}

// MaySelect is like [Spec.SelectsThrough], for a problem whose affected objects are unknown.
func (s Spec) MaySelect(object api.Key, code string) bool {
	return s.covers(object, code) && (s.wants(object, code) || standsForOthers(object, code))
}

// Silenced reports whether a silence holds back a problem at a time.
func (s Spec) Silenced(object api.Key, code string, now time.Time) bool {
	return s.SilencedThrough(object, code, now, nil)
}

// SilencedThrough is like [Spec.Silenced]. A problem that is selected only through affected objects is also held back if all of those are.
func (s Spec) SilencedThrough(object api.Key, code string, now time.Time, affected []api.Key) bool {
	isLoud := func(key api.Key) bool {
		return !slices.ContainsFunc(s.Silences, func(one Silence) bool {
			return now.Before(one.Until) && (len(one.Match) == 0 || matchesAny(one.Match, key, code))
		})
	}
	if !isLoud(object) {
		return true
	}
	if s.wants(object, code) {
		return false
	}

	wanted := s.wantedAmong(object, code, affected)
	return len(wanted) > 0 && !slices.ContainsFunc(wanted, isLoud)
}

// covers applies all of the selection but spec.only.
func (s Spec) covers(object api.Key, code string) bool {
	inNamespaces := len(s.namespaces) == 0 || object.Namespace == "" || slices.Contains(s.namespaces, object.Namespace)
	return object != s.Key && inNamespaces && !matchesAny(s.except, object, code)
}

// wants applies spec.only.
func (s Spec) wants(object api.Key, code string) bool {
	return len(s.only) == 0 || matchesAny(s.only, object, code)
}

// wantedAmong returns the affected objects through which the alert selects a problem.
func (s Spec) wantedAmong(object api.Key, code string, affected []api.Key) (wanted []api.Key) {
	if !standsForOthers(object, code) {
		return nil
	}

	for _, key := range affected {
		if s.covers(key, code) && s.wants(key, code) {
			wanted = append(wanted, key)
		}
	}
	return wanted
}

// standsForOthers reports whether a problem replaces those of the objects that wait for a machine.
func standsForOthers(object api.Key, code string) bool {
	return object.Kind == "Machine" && (code == api.MachineSilent || code == api.NoMajority)
}
