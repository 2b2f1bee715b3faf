package finding

import (
	"strconv"
	"strings"
	"testing"
)

func TestCredentialsAreMasked(t *testing.T) {
	for _, form := range []string{
		"postgres://app:§@db/shop", "redis://:§@db", "smtp://a@b.test:§@§/§@mail:25", "https://§§@git.test/a", "app:§@tcp(db)/shop",
		"host=db password=§ user=a", "Server=db;Pwd=§;", `{"password":"a \"§ §","user":"a"}`, "{'db_pass': 'a §'}", "PGPASSWORD=§",
		"Password: §", `:secret_key_base => "§"`, "X-Api-Key: §", "GET /a?access_token=§&b", "/a?b&X-Amz-Signature=§", "token: §",
		"Authorization: Basic §", "map[Authorization:[Bearer §]]", "Cookie: a=§; b=§", "bad bearer §", "--requirepass §", "--token=§",
		"mysql -u a -p§", "redis-cli -a §", "curl -u a:§", "CREATE USER a PASSWORD '§'", "eyJ§.§.§", "ghp_§§",
		"https://hooks.slack.com/services/T1/B1/§§", "-----BEGIN EC PRIVATE KEY-----\n§\n§\n-----END",
		"\x1b[36mpassword\x1b[0m=§", "\x1b[1mAuthorization:\x1b[0m Basic §", "[password] => §", "ENV['DB_PASS'] = '§'", "user[password]=§",
		"['dump', '--password', '§']", `["--token","§"]`, "<password>§</password>", "SIGNING_KEY=§", "STRIPE_KEY=§", "REDIS_AUTH=§",
		"LDAP_BINDPW=§", "tgram://123456789:AA§§§/1", "UID=a;PWD=/§", "PWD=§", "DB_PWD=/§", "XPWD=/§",
	} {
		line := "cannot use " + strings.ReplaceAll(form, "§", "Tr0mbone58x")
		for _, text := range []string{line, strconv.Quote(line)} {
			if got := MaskCredentials(text); strings.Contains(got, "mbone") || !strings.Contains(got, "cannot use ") {
				t.Errorf("%s becomes %s", text, got)
			}
		}
	}
}

func TestErrorsWithoutCredentialsStayWhole(t *testing.T) {
	for _, text := range []string{
		"postgres://app:***@db/shop", `password authentication failed for user "app"`, "denied for 'a'@'db' (using password: YES)",
		"open /run/secrets/db_password: permission denied", "secret/db-password: it has no value", "invalid token: expired",
		"pull nginx:1@sha256:12", "http://web:8080/users/@ada", "http://a-long-name.example.com:8080/", "KeyError: 'API_KEY'",
		"RCPT TO:<ada@a.test>", "run `peer secret set db password`", "${secret/db:password}", `DB_PASSWORD=""`, "bypass=1",
		"add --token TOKEN", "write auth: {basic: users}", "PWD=/", "A=b\nOLDPWD=/srv/app", `{"PWD":"/app"}`,
	} {
		if got := MaskCredentials(text); got != text {
			t.Errorf("%s becomes %s", text, got)
		}
	}
}
