package notify

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/lifecycle/finding"
)

// patience limits one delivery.
const patience = 20 * time.Second

// The limits of texts in bytes. ntfy turns a longer message into an attachment, and some chats with Slack's form refuse one.
const (
	ntfyLimit  = 4000
	slackLimit = 1950
	mailLimit  = 256 << 10
)

// Client delivers messages. It keeps no connection open. The zero value trusts the machine's certificate authorities.
type Client struct{ Roots *x509.CertPool }

// Endpoint is a URL, with a bearer token or "". A login in the URL is sent as basic authentication.
type Endpoint struct{ URL, Token string }

// Webhook posts a message as JSON.
func (c Client) Webhook(ctx context.Context, to Endpoint, m Message) *Error {
	return orBrief(m, func(m Message) *Error {
		m.Problems = append([]Problem{}, m.Problems...) // never null
		return c.postJSON(ctx, to, struct {
			Title string `json:"title"`
			Message
		}{m.Title(), m})
	})
}

// Slack posts a message in the form of Slack's incoming webhooks.
func (c Client) Slack(ctx context.Context, to Endpoint, m Message) *Error {
	return orBrief(m, func(m Message) *Error { return c.postJSON(ctx, to, map[string]string{"text": slackText(m)}) })
}

// mention matches the name of a person or a group. Discord finds its two groups even within a word.
var mention = lazy.Regexp(`(?i)\B@(\w)|@(everyone|here)`)

// escapeChat keeps a text from mentioning anyone, hiding a link, or ending a block of code.
func escapeChat(text string) string {
	markup := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "`", "'", "](", "] (")
	return mention().ReplaceAllString(markup.Replace(text), "@ $1$2")
}

// slackText returns a message in at most slackLimit bytes. All but its title is a block of code, since it may quote a program.
func slackText(m Message) string {
	const least, step = 350, 50 // the least has room for the footer
	for limit := slackLimit; ; limit -= step {
		text := "*" + escapeChat(m.Title()) + "*\n```\n" + escapeChat(m.Text(limit)) + "\n```"
		if len(text) <= slackLimit || limit <= least {
			return text
		}
	}
}

// Ntfy publishes a message to a topic of ntfy.
func (c Client) Ntfy(ctx context.Context, to Endpoint, m Message) *Error {
	priority, tag := "default", "warning"
	switch m.worst() {
	case finding.Critical:
		priority, tag = "high", "rotating_light"
	case finding.None:
		tag = "white_check_mark"
	}

	header := http.Header{
		"Content-Type": {"text/plain; charset=utf-8"}, "Title": {mime.QEncoding.Encode("utf-8", m.Title())},
		"Priority": {priority}, "Tags": {tag},
	}
	return orBrief(m, func(m Message) *Error { return c.request(ctx, http.MethodPost, to, header, []byte(m.Text(ntfyLimit))) })
}

// orBrief posts a message. If the receiver may have refused its size or its words, it posts it again without the details, since the
// same message would otherwise hold up all later ones.
func orBrief(m Message, post func(Message) *Error) *Error {
	fault := post(m)
	if fault != nil && fault.ofContent && len(m.Problems) > 0 {
		return post(m.brief())
	}
	return fault
}

// Ping requests a URL.
func (c Client) Ping(ctx context.Context, url string) *Error {
	return c.request(ctx, http.MethodGet, Endpoint{URL: url}, http.Header{}, nil)
}

func (c Client) postJSON(ctx context.Context, to Endpoint, value any) *Error {
	body, err := json.Marshal(value)
	if err != nil {
		return &Error{Reason: "the message can't be encoded: " + err.Error()}
	}
	return c.request(ctx, http.MethodPost, to, http.Header{"Content-Type": {"application/json"}}, body)
}

func (c Client) request(ctx context.Context, method string, to Endpoint, header http.Header, body []byte) *Error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	req, err := http.NewRequestWithContext(ctx, method, strings.TrimSpace(to.URL), bytes.NewReader(body))
	if err != nil || req.URL.Host == "" || (req.URL.Scheme != "http" && req.URL.Scheme != "https") {
		return &Error{Reason: "the secret's value is not a URL that begins with https:// or http://"}
	}
	req.Header = header
	header.Set("User-Agent", "Starling")
	if token := strings.TrimSpace(to.Token); token != "" {
		header.Set("Authorization", "Bearer "+token)
	}

	client := http.Client{
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: c.Roots},
		},
		// A receiver must not choose where a machine connects to, and a redirected POST would lose its body.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := client.Do(req)
	if err != nil {
		return connectionError(err)
	}
	defer resp.Body.Close()
	return statusError(resp)
}

func statusError(resp *http.Response) *Error {
	code := resp.StatusCode
	if code/100 == 2 {
		return nil
	}

	reason := strings.TrimSpace(fmt.Sprintf("the server answers %d %s", code, http.StatusText(code)))
	if code/100 == 3 {
		reason += ", and redirects are not followed"
	}
	ofContent := slices.Contains([]int{ // a web application firewall answers 403
		http.StatusBadRequest, http.StatusForbidden, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity,
	}, code)
	return &Error{Reason: reason, RetryAfter: netutil.RetryAfter(resp.Header, time.Now()), ofContent: ofContent}
}
