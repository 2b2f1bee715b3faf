package alert

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
)

func rules(c *api.Catalog, f api.Fields, add api.Report) {
	forms := formsOf(f)
	switch {
	case len(forms) == 0 && !f.Has(fieldHeartbeat):
		add("spec", "an alert needs a receiver: set webhook, slack, ntfy or mail, as in ntfy: \"${secret/alerts:url}\"")
	case len(forms) > 1:
		add("spec."+forms[1], "the alert already sends to %s; write one Alert for each receiver", forms[0])
	case f.Has(fieldToken) && (len(forms) == 0 || forms[0] == FormMail):
		add(fieldToken, "only webhook, slack and ntfy use a token; remove it")
	}
	if slices.Contains(forms, FormMail) {
		mailRules(f, add)
	}

	for _, path := range slices.Concat(urlFields, []string{fieldToken, fieldPassword}) {
		if f.Has(path) && parseValue("", f.String(path)).Name == "" { // the message must not repeat the text
			add(path, "specs are not secret, so store the value with `peer secret set alerts NAME`, and write \"${secret/alerts:NAME}\"")
		}
	}

	add.DurationRange(f, fieldFor, 0, 24*time.Hour)
	add.DurationRange(f, fieldEndAfter, 0, 24*time.Hour)
	for _, name := range f.Strings(fieldNamespaces) {
		if err := api.CheckName(name); err != nil {
			add(fieldNamespaces, "%v; to cover all namespaces, leave the field out", err)
		}
	}
	patternRules(c, f, add)
}

// urlFields are the fields whose secrets decide where a machine connects to.
var urlFields = []string{"spec." + FormWebhook, "spec." + FormSlack, "spec." + FormNtfy, fieldHeartbeat}

func patternRules(c *api.Catalog, f api.Fields, add api.Report) {
	paths := []string{fieldOnly, fieldExcept}
	for _, name := range f.Keys(FieldSilences) {
		paths = append(paths, api.Child(FieldSilences, name)+".match")
	}

	for _, path := range paths {
		for _, text := range f.Strings(path) {
			if why := checkPattern(c, text); why != "" {
				add(path, "%s", why)
			}
		}
	}
}

func mailRules(f api.Fields, add api.Report) {
	m := mailOf(f)
	if len(m.To) == 0 {
		add(groupMail+".to", "mail needs a recipient, as in to: [ops@example.com]")
	}
	for _, to := range m.To {
		if !isAddress(to) {
			add(groupMail+".to", "%q is not a mail address; write only the address, as in ops@example.com", to)
		}
	}
	if from := groupMail + ".from"; f.Has(from) && !isAddress(m.From) {
		add(from, "%q is not a mail address; write only the address, as in alerts@example.com", m.From)
	}

	if !isServer(m.Server) {
		add(fieldServer, "write the name of an SMTP server, and a port if needed, as in smtp.example.com:587")
	}
	switch {
	case f.Has(fieldUser) && !f.Has(fieldPassword):
		add(fieldPassword, "the user needs a password, as in password: \"${secret/alerts:smtp}\"")
	case f.Has(fieldPassword) && m.User == "":
		add(fieldUser, "the password needs a user")
	case f.Has(fieldUser) && m.TLS == TLSNone:
		add(fieldTLS, "the password would be sent in clear text; use starttls or tls, or remove the login")
	}
}

// isAddress reports whether a text is a plain address that is safe in SMTP commands and headers.
func isAddress(text string) bool {
	local, domain, _ := strings.Cut(text, "@")
	isForeign := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`<>(),;:"\[]`, r) }
	return local != "" && isHost(domain) && !strings.ContainsFunc(local, isForeign)
}

func isServer(text string) bool {
	host, port, err := net.SplitHostPort(text)
	number, _ := strconv.ParseUint(port, 10, 64)
	_, notIP := netip.ParseAddr(host)
	return err == nil && number > 0 && number < 1<<16 && (notIP == nil || isHost(host))
}

func isHost(name string) bool {
	isForeign := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < '0' || r > '9') && !strings.ContainsRune(".-_", r)
	}
	return name != "" && !strings.ContainsFunc(strings.ToLower(name), isForeign)
}
