package notify

import (
	"context"
	"strings"

	"starling.dev/starling/internal/lazy"
)

var (
	// With /slack at its end, a URL of Discord takes Slack's form instead.
	discordURL = lazy.Regexp(`(?i)^https://(\w+\.)?discord(app)?\.com/api(/v\d+)?/webhooks/\d+/[\w-]+/?(\?|$)`)
	teamsURL   = lazy.Regexp(`(?i)^https://[\w.-]+\.(logic\.azure\.com|api\.powerplatform\.com)(:443)?/.*/triggers/manual/`)
)

// IsDiscord reports whether the endpoint is a webhook of Discord, which takes only its own form.
func (e Endpoint) IsDiscord() bool { return discordURL().MatchString(strings.TrimSpace(e.URL)) }

// Drops returns why the endpoint is known to accept our messages without showing them, or nil.
func (e Endpoint) Drops() *Error {
	if !teamsURL().MatchString(strings.TrimSpace(e.URL)) {
		return nil
	}
	return &Error{Reason: "its URL is that of a workflow of Microsoft Teams, which accepts any message but by default shows only cards"}
}

// Discord posts a message in the form of Discord's webhooks.
func (c Client) Discord(ctx context.Context, to Endpoint, m Message) *Error {
	entities := strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">") // Discord would show them
	return orBrief(m, func(m Message) *Error {
		return c.postJSON(ctx, to, map[string]any{
			"content": entities.Replace(slackText(m)), "allowed_mentions": map[string][]string{"parse": {}},
		})
	})
}
