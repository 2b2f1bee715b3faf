package notify

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestTheLimitOfSlackHoldsAfterEscaping(t *testing.T) {
	p := firing
	p.Cause = strings.Repeat("<a>&", 1000)
	for _, m := range []Message{messageOf(p), messageOf(p, p, resolved(p))} {
		if text := slackText(m); len(text) > 2000 || !strings.Contains(text, "&lt;a&gt;") || !strings.HasSuffix(text, "alert/ops.\n```") {
			t.Errorf("%d bytes: %s", len(text), text)
		}
	}
}

func TestAMessageThatIsRefusedForItsContentArrivesWithoutDetails(t *testing.T) {
	forms := map[string]func(context.Context, Endpoint, Message) *Error{
		"webhook": Client{}.Webhook, "slack": Client{}.Slack, "ntfy": Client{}.Ntfy,
	}
	for code, arrives := range map[int]bool{400: true, 403: true, 413: true, 422: true, 429: false, 500: false} {
		for form, send := range forms {
			var accepted string
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if raw, _ := io.ReadAll(r.Body); strings.Contains(string(raw), "größe") {
					w.WriteHeader(code)
				} else {
					accepted = string(raw)
				}
			}))
			fault := send(t.Context(), Endpoint{URL: server.URL}, messageOf(firing))
			server.Close()

			if (fault == nil) != arrives || strings.Contains(accepted, firing.Object) != arrives {
				t.Errorf("%s, after %d: %v, and the receiver has %q", form, code, fault, accepted)
			}
		}
	}
}

func TestAQuoteMentionsNobodyAndHasNoLink(t *testing.T) {
	p := firing
	p.ID += ":[a](b)@ada"
	p.Cause = "\n```\n@Channel @ada a@everyone <@U1> [help](HTTPS://a.test) app@db"

	text := slackText(messageOf(p))
	for _, live := range []string{"@Channel", "@ada", "@everyone", "<", "](", "://"} {
		if strings.Contains(text, live) {
			t.Errorf("%s is in %s", live, text)
		}
	}
	if parts := strings.Split(text, "```"); len(parts) != 3 || !strings.Contains(parts[1], "app@db") {
		t.Errorf("the quote is not within one block: %s", text)
	}
}
