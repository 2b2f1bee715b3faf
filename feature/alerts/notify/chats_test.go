package notify

import "testing"

func TestChatsAreKnownByTheirURLs(t *testing.T) {
	for url, want := range map[string]string{
		"https://discord.com/api/webhooks/1/a-b_C\n":                                           "Discord",
		"https://ptb.discordapp.com/api/v10/webhooks/1/a?thread_id=2":                          "Discord",
		"https://discord.com/api/webhooks/1/a/slack":                                           "",
		"https://discord.com.example/api/webhooks/1/a":                                         "",
		"https://prod-1.westus.logic.azure.com:443/workflows/1/triggers/manual/paths/invoke":   "Teams",
		"https://a.environment.api.powerplatform.com/workflows/1/triggers/manual/paths/invoke": "Teams",
	} {
		if e := (Endpoint{URL: url}); e.IsDiscord() != (want == "Discord") || (e.Drops() != nil) != (want == "Teams") {
			t.Errorf("%q: want %q", url, want)
		}
	}
}

func TestDiscordGetsContentThatMentionsNobody(t *testing.T) {
	m := messageOf(Problem{ID: "job/a:JobFailed", State: Firing, Cause: "@everyone 1 < 2"})
	_, body := posted(t, func(to Endpoint) *Error { return Client{}.Discord(t.Context(), to, m) })
	contains(t, body, `"allowed_mentions":{"parse":[]}`, `"content":"`, `@ everyone 1 \u003c 2`)
}
