package alerts

import (
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/emersion/go-smtp"

	"starling.dev/starling/lifecycle/finding"
)

// relay is the backend of an SMTP server that defers one recipient until it is repaired.
type relay struct {
	repaired atomic.Bool
	letters  atomic.Int32
}

func (r *relay) NewSession(*smtp.Conn) (smtp.Session, error) { return r, nil }
func (r *relay) Mail(string, *smtp.MailOptions) error        { return nil }
func (r *relay) Reset()                                      {}
func (r *relay) Logout() error                               { return nil }

func (r *relay) Rcpt(to string, _ *smtp.RcptOptions) error {
	if to == "ops@typo.example" && !r.repaired.Load() {
		return &smtp.SMTPError{Code: 450, Message: "domain not found"}
	}
	return nil
}

func (r *relay) Data(letter io.Reader) error {
	r.letters.Add(1)
	_, err := io.Copy(io.Discard, letter)
	return err
}

func TestAMailWithARefusedRecipientIsSentOnceAndTheRefusalStays(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	box := &relay{}
	server := smtp.NewServer(box)
	go func() { _ = server.Serve(l) }() // it ends with the test
	t.Cleanup(func() { _ = errors.Join(server.Close(), l.Close()) })

	r := newRig(t, `mail: {to: [ops@typo.example, ops@example.com], from: peer@example.com, tls: none, server: "`+l.Addr().String()+`"}`)
	r.problems = []finding.Problem{crash("web")}
	r.run(10 * time.Minute)
	if s := r.status(); box.letters.Load() != 1 || s.Waiting != 0 || !strings.Contains(s.Recipient.Reason, "ops@typo.example") {
		t.Fatalf("%d letters, with the status %+v", box.letters.Load(), s)
	}

	box.repaired.Store(true)
	r.problems = nil
	r.run(30 * time.Minute)
	if s := r.status(); box.letters.Load() != 2 || s.Recipient.Reason != "" {
		t.Errorf("%d letters, with the status %+v", box.letters.Load(), s)
	}
}
