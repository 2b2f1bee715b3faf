package compose

import (
	"strings"
	"testing"
)

func TestACredentialIsKnownByItsNameOrItsForm(t *testing.T) {
	for assignment, stays := range map[string]bool{
		"HASH_SALT=realsalt1234": true, "PEPPER=abc": true, "STRIPE_SK=abc": true, "SMTP_AUTH=u:p": true,
		"GITHUB_TOKEN_RO=abcdefghijklmn": true, "AWS_ACCESS_KEY_ID=AKIAABCDEFGHIJKLMNOP": true, "API_KEY2=abc": true, "APP_KEYS=a,b": true,
		"REPORTS=https://abcdef@o1.example/1": true, "CACHE=redis://:abc@cache": true, "DB=Server=db;Password=abc": true,
		"FEED=https://example.com/?api_key=abc": true, "STRIPE=sk_live_51Habcdefghijklmnop": true,
		"SLACK=https://hooks.example/T0/B0/a1B2c3D4e5F6g7H8i9J0k1L2": true, "COOKIE=" + strings.Repeat("0f", 32): true,

		"SALT_ROUNDS=4": false, "AUTH=false": false, "AUTH_MODE=none": false, "TOKEN_TTL=1h": false, "TASK=import": false, "SEED=3": false,
		"KEY_FILE=/run/keys/server.pem": false, "TAG=" + strings.Repeat("0f", 20): false, "URL=https://example.com/a@b": false,
		"IMAGE=a@sha256:" + strings.Repeat("0f", 32): false,
	} {
		name, value, _ := strings.Cut(assignment, "=")
		file, c := withValue("${"+name+":-dev}"), cluster{}
		c.mustDeploy(t, file, shell(assignment))

		want := "dev"
		if stays {
			want = value
		}
		for _, from := range []checkout{ci, withEnv("A=1"), ci} {
			c.mustDeploy(t, file, from)
			if got := c.variable("a", "V"); got != want {
				t.Errorf("after %s, an apply without it gives %q, want %q", assignment, got, want)
			}
		}
	}
}

func TestAChangeBetweenEmptyAndUnsetIsNamed(t *testing.T) {
	checkStories(t, map[string]story{
		"a default": {"${DASH-dflt}", []step{
			{withEnv("DASH="), "", ""}, {ci, "", ""}, {withEnv(""), "dflt", "DASH changes"}, {withEnv("DASH="), "", "DASH changes"},
		}},
		"an alternative": {"${ON+yes}", []step{{ci, "", ""}, {shell("ON="), "yes", "ON changes"}, {ci, "", "ON changes"}}},
	})

	c := cluster{}
	for i, from := range []checkout{withEnv("A="), withEnv(""), shell("A="), ci} {
		if notes := c.mustDeploy(t, withValue("${A:-dflt}"), from); strings.Contains(notes, "changes") {
			t.Errorf("apply %d changes nothing, but has the notes %q", i, notes)
		}
	}
}

func TestAVariableThatIsPassedOnIsNamedWhenItGoes(t *testing.T) {
	for _, line := range []string{"V=x", "V="} {
		const file = `services: {a: {image: a, environment: [V]}}`
		c := cluster{}
		c.mustDeploy(t, file, withEnv(line))
		if notes := c.mustDeploy(t, file, withEnv("")); !strings.Contains(notes, "V changes") {
			t.Errorf("without the line %s, the notes are %q", line, notes)
		}
		if notes := c.mustDeploy(t, file, ci); c.variable("a", "V") != "" || strings.Contains(notes, "changes") {
			t.Errorf("the removed line %s gives %q, with the notes %q", line, c.variable("a", "V"), notes)
		}
	}
}
