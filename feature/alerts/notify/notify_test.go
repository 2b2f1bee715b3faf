package notify

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"mime/quotedprintable"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"starling.dev/starling/kinds/alert"
)

var (
	began  = time.Date(2030, 1, 1, 3, 0, 0, 0, time.UTC)
	firing = Problem{
		ID: "deployment/web:ContainerExited", State: Firing, Severity: "critical", Object: "deployment/web", Code: "ContainerExited",
		Since: began, Cause: "deployment/web: größe <!channel> \x1b[2J\n.\nends", Remedy: "See `peer logs web`.", Command: "peer logs web",
		Affected: []string{"pod/web-0"},
	}
)

func messageOf(problems ...Problem) Message {
	return Message{Alert: "alert/ops", Cluster: "c1", Sender: "m1", Time: began, Problems: problems}
}

func resolved(p Problem) Problem {
	p.State, p.Ended, p.Remedy, p.Command, p.Affected = Resolved, began.Add(time.Hour), "", "", nil
	return p
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in\n%s", part, text)
		}
	}
}

// posted returns the request of one delivery.
func posted(t *testing.T, send func(Endpoint) *Error) (header http.Header, body string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		raw, _ := io.ReadAll(r.Body)
		header, body = r.Header, string(raw)
	}))
	fault := send(Endpoint{URL: server.URL + "/hook\n", Token: "t0ken\n"})
	server.Close()

	if fault != nil || header.Get("Authorization") != "Bearer t0ken" {
		t.Fatalf("%v, with the headers %v", fault, header)
	}
	return header, body
}

func TestTheJSONOfAWebhookStays(t *testing.T) {
	p := firing
	p.Cause = "it ends"
	_, body := posted(t, func(to Endpoint) *Error { return Client{}.Webhook(t.Context(), to, messageOf(p, resolved(p))) })

	const common = `"severity":"critical","object":"deployment/web","code":"ContainerExited","since":"2030-01-01T03:00:00Z",`
	want := `{"title":"[critical] deployment/web:ContainerExited; 1 resolved","alert":"alert/ops","cluster":"c1","sender":"m1",` +
		`"time":"2030-01-01T03:00:00Z","problems":[{"id":"deployment/web:ContainerExited","state":"firing",` + common +
		`"cause":"it ends","remedy":"See ` + "`peer logs web`" + `.","command":"peer logs web","affected":["pod/web-0"]},` +
		`{"id":"deployment/web:ContainerExited","state":"resolved",` + common + `"ended":"2030-01-01T04:00:00Z","cause":"it ends"}]}`
	if body != want {
		t.Errorf("got  %s\nwant %s", body, want)
	}
}

func TestAProgramsOutputStaysTextInSlack(t *testing.T) {
	_, body := posted(t, func(to Endpoint) *Error { return Client{}.Slack(t.Context(), to, messageOf(firing)) })
	var form struct{ Text string }
	if err := json.Unmarshal([]byte(body), &form); err != nil || strings.ContainsAny(form.Text, "<\x1b") {
		t.Errorf("%v: %q", err, form.Text)
	}
	contains(t, form.Text, "*[critical] deployment/web:ContainerExited*\n", "&lt;!channel&gt;", "Fix: See 'peer logs web'.", "pod/web-0")
}

func TestOnlyCriticalProblemsAreUrgentInNtfy(t *testing.T) {
	for priority, p := range map[string]Problem{"high": firing, "default": resolved(firing)} {
		header, body := posted(t, func(to Endpoint) *Error { return Client{}.Ntfy(t.Context(), to, messageOf(p)) })
		if header.Get("Priority") != priority || header.Get("Title") != p.heading() {
			t.Errorf("%s: the headers are %v", p.State, header)
		}
		contains(t, body, "2030-01-01 03:00 UTC", "Sent by m1 for alert/ops.")
	}
}

func TestATextKeepsItsLimitAndCountsTheRest(t *testing.T) {
	long := firing
	long.Cause = strings.Repeat("ä", 5000)
	for _, problems := range [][]Problem{{long}, {long, firing}, slices.Repeat([]Problem{firing}, 120)} {
		text := messageOf(problems...).Text(slackLimit)
		if len(text) > slackLimit || !utf8.ValidString(text) {
			t.Errorf("the text has %d bytes:\n%s", len(text), text)
		}
		if named := strings.Count(text, "[critical]"); len(problems) > 1 {
			contains(t, text, fmt.Sprintf("and %d more", len(problems)-named))
		}
	}
}

func TestErrorsSayWhatFailsWithoutTheURL(t *testing.T) {
	answers := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Retry-After", "90")
		switch r.URL.Query().Get("answer") {
		case "redirect":
			http.Redirect(w, r, "/s3cret", http.StatusFound)
		case "busy":
			http.Error(w, r.URL.String(), http.StatusTooManyRequests)
		}
	})
	plain, untrusted, closed := httptest.NewServer(answers), httptest.NewUnstartedServer(answers), httptest.NewServer(answers)
	untrusted.Config.ErrorLog = log.New(io.Discard, "", 0)
	untrusted.StartTLS()
	defer plain.Close()
	defer untrusted.Close()
	closed.Close()

	const wait = 90 * time.Second
	for url, want := range map[string]Error{
		plain.URL + "/s3cret?answer=redirect": {Reason: "the server answers 302 Found, and redirects are not followed", RetryAfter: wait},
		plain.URL + "/s3cret?answer=busy":     {Reason: "the server answers 429 Too Many Requests", RetryAfter: wait},
		closed.URL + "/s3cret":                {Reason: "the server refuses connections"},
		untrusted.URL + "/s3cret":             {Reason: "the machine does not trust the authority of the server's certificate"},
		"s3cret/topic":                        {Reason: "the secret's value is not a URL that begins with https:// or http://"},
		"http://s3cret\x00":                   {Reason: "the secret's value is not a URL that begins with https:// or http://"},
	} {
		if got := (Client{}).Webhook(t.Context(), Endpoint{URL: url}, messageOf(firing)); got == nil || *got != want {
			t.Errorf("%q: got %v, want %v", url, got, want)
		}
	}
}

// mailbox is the backend of an SMTP server. It knows the user ops, and refuses some recipients.
type mailbox struct {
	mechanism string
	letters   chan string
}

func (b *mailbox) NewSession(*smtp.Conn) (smtp.Session, error) { return b, nil }
func (b *mailbox) AuthMechanisms() []string                    { return []string{b.mechanism} }
func (b *mailbox) Mail(string, *smtp.MailOptions) error        { return nil }
func (b *mailbox) Reset()                                      {}
func (b *mailbox) Logout() error                               { return nil }

func (b *mailbox) Auth(string) (sasl.Server, error) {
	if b.mechanism == sasl.Login {
		return &loginServer{}, nil
	}
	return sasl.NewPlainServer(func(_, user, password string) error { return checkLogin(user, password) }), nil
}

func checkLogin(user, password string) error {
	if user != "ops" || password != "s3cret" {
		return &smtp.SMTPError{Code: 535, Message: "wrong password " + password}
	}
	return nil
}

type loginServer struct{ answers []string }

func (s *loginServer) Next(answer []byte) (challenge []byte, done bool, err error) {
	if s.answers = append(s.answers, string(answer)); len(s.answers) < 3 {
		return []byte([]string{"Username:", "Password:"}[len(s.answers)-1]), false, nil
	}
	return nil, true, checkLogin(s.answers[1], s.answers[2])
}

func (b *mailbox) Rcpt(to string, _ *smtp.RcptOptions) error {
	codes := map[string]int{"gone@example.com": 550, "ops@typo.example": 450, "ops@elsewhere.example": 554}
	if codes[to] != 0 {
		return &smtp.SMTPError{Code: codes[to], Message: "refused"}
	}
	return nil
}

func (b *mailbox) Data(r io.Reader) error {
	raw, err := io.ReadAll(r)
	b.letters <- string(raw)
	return err
}

// mailServer starts an SMTP server, and returns a client that trusts it.
func mailServer(t *testing.T, mode, mechanism string) (Client, alert.Mail, *mailbox) {
	donor := httptest.NewTLSServer(nil) // only for its certificate
	donor.Close()
	client, config := Client{Roots: x509.NewCertPool()}, &tls.Config{Certificates: donor.TLS.Certificates}
	client.Roots.AddCert(donor.Certificate())

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	box := &mailbox{mechanism: mechanism, letters: make(chan string, 8)} // more than a test sends
	server := smtp.NewServer(box)
	server.ErrorLog = log.New(io.Discard, "", 0)
	switch mode {
	case alert.TLSImplicit:
		l = tls.NewListener(l, config)
	case alert.TLSStart:
		server.TLSConfig = config
	}
	go func() { _ = server.Serve(l) }() // it ends with the test
	t.Cleanup(func() { _ = errors.Join(server.Close(), l.Close()) })

	to := alert.Mail{To: []string{"gone@example.com", "ops@example.com"}, From: "peer@example.com", Server: l.Addr().String(), TLS: mode}
	if mechanism != "" {
		to.User = "ops"
	}
	return client, to, box
}

func TestMailArrivesWithEachEncryptionAndLogin(t *testing.T) {
	for _, c := range [][2]string{
		{alert.TLSStart, sasl.Plain}, {alert.TLSStart, sasl.Login}, {alert.TLSImplicit, sasl.Plain}, {alert.TLSNone},
	} {
		client, to, box := mailServer(t, c[0], c[1])
		for p, want := range map[*Problem]string{&firing: "größe <!channel>  [2J\r\n.\r\nends", new(resolved(firing)): "lasted 1h0m0s"} {
			if fault := client.Mail(t.Context(), to, "s3cret\n", messageOf(*p)); fault == nil || !fault.Partial {
				t.Fatalf("%v: %v", c, fault)
			}

			letter, err := mail.ReadMessage(strings.NewReader(<-box.letters))
			if err != nil || letter.Header.Get("Subject") != p.heading() {
				t.Fatalf("%v: %v, %v", c, err, letter)
			}
			body, _ := io.ReadAll(quotedprintable.NewReader(letter.Body))
			contains(t, string(body), want)
		}
	}
}

func TestMailErrorsSayWhatFailsWithoutThePassword(t *testing.T) {
	client, to, _ := mailServer(t, alert.TLSStart, sasl.Plain)
	_, unencrypted, _ := mailServer(t, alert.TLSNone, sasl.Plain)
	unencrypted.TLS = alert.TLSStart
	implicit, nobody := to, to
	implicit.TLS, nobody.To = alert.TLSImplicit, to.To[:1]
	const gone = "the server refuses the recipient gone@example.com with the code 550 5.0.0 (refused)"

	for _, c := range []struct {
		got  *Error
		want string
	}{
		{client.Mail(t.Context(), to, "wrong", messageOf(firing)), "the server refuses the login with the code 535"},
		{client.Mail(t.Context(), nobody, "s3cret", messageOf(firing)), gone},
		{client.Mail(t.Context(), to, "s3cret", Message{Test: true}), gone},
		{client.Mail(t.Context(), unencrypted, "s3cret", Message{}), "the server does not offer STARTTLS; check its port, and spec.mail.tls"},
		{client.Mail(t.Context(), implicit, "s3cret", messageOf(firing)), "the server does not speak TLS on that port"},
		{Client{}.Mail(t.Context(), to, "s3cret", messageOf(firing)), "the machine does not trust the authority of the server's certificate"},
	} {
		if c.got == nil || c.got.Reason != c.want {
			t.Errorf("got %v, want %s", c.got, c.want)
		}
	}
}

func TestARefusedRecipientIsNamedAndHoldsUpNobody(t *testing.T) {
	client, to, box := mailServer(t, alert.TLSNone, "")
	const typo = "the server refuses the recipient ops@typo.example with the code 450 4.0.0 (refused)"
	for recipients, want := range map[string]Error{
		"ops@example.com":                                   {},
		"ops@typo.example":                                  {Reason: typo},
		"ops@typo.example ops@example.com":                  {Reason: typo, Partial: true},
		"ops@example.com ops@typo.example gone@example.com": {Reason: typo + "; it refuses 2 of the 3 recipients", Partial: true},
		"ops@elsewhere.example": {Reason: "the server refuses the recipient ops@elsewhere.example with the code 554 5.0.0 (refused); " +
			"if it needs a login, set spec.mail.user and spec.mail.password"},
	} {
		to.To = strings.Fields(recipients)
		got := cmp.Or(client.Mail(t.Context(), to, "", messageOf(firing)), &Error{})
		if sent := len(box.letters) == 1; *got != want || sent != slices.Contains(to.To, "ops@example.com") {
			t.Errorf("%s: got %+v and %d letters, want %+v", recipients, *got, len(box.letters), want)
		}
		for len(box.letters) > 0 {
			<-box.letters
		}
	}
}
