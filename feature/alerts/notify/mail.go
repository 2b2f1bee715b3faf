package notify

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/smtp"
	"net/textproto"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/kinds/alert"
)

// Mail sends a message through an SMTP server. Recipients that the server refuses are skipped, since one wrong address must not keep
// the message from the others. The error is then [Error.Partial]. That includes temporary refusals, which may last for ever.
func (c Client) Mail(ctx context.Context, to alert.Mail, password string, m Message) *Error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", to.Server)
	if err != nil {
		return connectionError(err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })() // the next read or write reports it

	session, fault := c.greet(conn, to)
	if fault != nil {
		return fault
	}
	if to.User != "" {
		if err := session.Auth(&login{user: to.User, password: strings.TrimRight(password, "\r\n")}); err != nil {
			return loginError(err)
		}
	}
	refusal := address(session, to, password)
	if refusal != nil && !refusal.Partial {
		return refusal
	}

	w, err := session.Data()
	if err == nil {
		_, err = w.Write(letter(to, m))
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return smtpError("the message", password, err)
	}
	_ = session.Quit() // the server has accepted the message
	return refusal
}

// greet begins a session, with the encryption that the spec asks for.
func (c Client) greet(conn net.Conn, to alert.Mail) (*smtp.Client, *Error) {
	host, _, _ := net.SplitHostPort(to.Server) // it was dialled
	config := &tls.Config{ServerName: host, RootCAs: c.Roots}
	if to.TLS == alert.TLSImplicit {
		conn = tls.Client(conn, config)
	}

	session, err := smtp.NewClient(conn, host)
	if err == nil {
		err = session.Hello(domainOf(to.From))
	}
	if err == nil && to.TLS == alert.TLSStart {
		if offered, _ := session.Extension("STARTTLS"); !offered {
			return nil, &Error{Reason: "the server does not offer STARTTLS; check its port, and spec.mail.tls"}
		}
		err = session.StartTLS(config)
	}
	if err != nil {
		return nil, smtpError("the connection", "", err) // the server has not seen the password
	}
	return session, nil
}

// address names the sender and the recipients.
func address(session *smtp.Client, to alert.Mail, password string) *Error {
	if err := session.Mail(to.From); err != nil {
		return addressError(to, "the sender "+to.From, password, err)
	}

	var refusals []*Error
	for _, recipient := range to.To {
		err := session.Rcpt(recipient)
		if is[*textproto.Error](err) {
			refusals = append(refusals, addressError(to, "the recipient "+recipient, password, err))
		} else if err != nil {
			return connectionError(err)
		}
	}
	if len(refusals) == 0 {
		return nil
	}

	fault := refusals[0]
	fault.Partial = len(refusals) < len(to.To)
	if len(refusals) > 1 {
		fault.Reason += fmt.Sprintf("; it refuses %d of the %d recipients", len(refusals), len(to.To))
	}
	return fault
}

// addressError adds a hint to the codes with which servers refuse to relay without a login.
func addressError(to alert.Mail, what, password string, err error) *Error {
	fault := smtpError(what, password, err)
	reply, ok := errors.AsType[*textproto.Error](err)
	if ok && to.User == "" && slices.Contains([]int{454, 530, 550, 553, 554}, reply.Code) {
		fault.Reason += "; if it needs a login, set spec.mail.user and spec.mail.password"
	}
	return fault
}

// loginError has none of the server's text, which may quote any part of the login.
func loginError(err error) *Error {
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		err = &textproto.Error{Code: reply.Code}
	}
	return smtpError("the login", "", err)
}

func smtpError(what, password string, err error) *Error {
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		return &Error{Reason: fmt.Sprintf("the server refuses %s with the code %s", what, describeReply(reply, password))}
	}
	if known, ok := errors.AsType[*Error](err); ok {
		return known
	}
	return connectionError(err)
}

func domainOf(address string) string { return address[strings.LastIndexByte(address, '@')+1:] }

// letter returns a message with its headers.
func letter(to alert.Mail, m Message) []byte {
	var b bytes.Buffer
	for _, header := range [][2]string{
		{"From", "Starling <" + to.From + ">"},
		{"To", strings.Join(to.To, ",\r\n ")},
		{"Subject", mime.QEncoding.Encode("utf-8", m.Title())},
		{"Date", m.Time.Format(time.RFC1123Z)},
		{"Message-ID", "<" + rand.Text() + "@" + domainOf(to.From) + ">"},
		{"Auto-Submitted", "auto-generated"},
		{"MIME-Version", "1.0"},
		{"Content-Type", "text/plain; charset=utf-8"},
		{"Content-Transfer-Encoding", "quoted-printable"},
	} {
		fmt.Fprintf(&b, "%s: %s\r\n", header[0], header[1])
	}
	b.WriteString("\r\n")

	body := quotedprintable.NewWriter(&b)
	_, _ = body.Write([]byte(m.Text(mailLimit) + "\n")) // a buffer never fails
	_ = body.Close()
	return b.Bytes()
}

// login implements [smtp.Auth] with the mechanisms PLAIN and LOGIN. Some large providers offer only the second.
type login struct {
	user, password string
	answers        []string // to the server's next challenges
}

func (l *login) Start(server *smtp.ServerInfo) (mechanism string, first []byte, err error) {
	switch {
	case !server.TLS:
		return "", nil, &Error{Reason: "a login needs an encrypted connection"}
	case slices.Contains(server.Auth, "PLAIN"):
		return "PLAIN", []byte("\x00" + l.user + "\x00" + l.password), nil
	case slices.Contains(server.Auth, "LOGIN"):
		l.answers = []string{l.user, l.password}
		return "LOGIN", nil, nil
	}
	return "", nil, &Error{Reason: "the server offers no login with a password"}
}

func (l *login) Next(_ []byte, more bool) ([]byte, error) {
	if !more {
		return nil, nil
	}
	if len(l.answers) == 0 {
		return nil, &Error{Reason: "the server asks for more than a user and a password"}
	}

	answer := l.answers[0]
	l.answers = l.answers[1:]
	return []byte(answer), nil
}
