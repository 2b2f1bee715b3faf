package secretname

import (
	"slices"
	"strings"
	"testing"
)

const random = "Zq7kW9x2Lp4Rt8Yb3Nc6Vd1M"

const bot = "123456789:AAHdqTcvCH1vGWJxfSeofSAs0K5PALDsaw"

func TestCredentialsAreFoundByNameOrForm(t *testing.T) {
	const whole = "the whole value"
	for _, tt := range []struct{ name, value, want string }{
		{"DB_PASSWORD", "x", whole},
		{"REDISPASS", "two words", whole},
		{"dbPassword2", "hunter2", whole},
		{"db_password.txt", "hunter2\n", "hunter2"},
		{"APP_KEY", "base64:abc", whole},
		{"SECRET_KEY_BASE", "abc", whole},
		{"RABBITMQ_ERLANG_COOKIE", "abc", whole},
		{"DB_PASSWORD_PROD", "hunter2", whole},
		{"id_ed25519", "abc", whole},
		{"AWS_SECRET_ACCESS_KEY", "/wJalr/K7MDENG", whole},
		{"STRIPE", random, whole},
		{"CLIENT_ID", "ghp_" + random, whole},
		{"DATABASE_URL", "postgres://shop:hunter2@db:5432/shop", "hunter2"},
		{"DATABASE_URL", "postgres://shop:a%40b@db/shop", "a%40b a@b"},
		{"DATABASE_URL", "postgres://shop:a@b/c@db/shop", "a@b/c"},
		{"BROKERS", "amqp://u:first@a,redis://:second@b", "first second"},
		{"DSN", "shop:hunter2@tcp(db:3306)/shop", "hunter2"},
		{"SENTRY_DSN", "https://abc123@sentry.example/1", "abc123"},
		{"SLACK_WEBHOOK_URL", "https://chat.example/services/madeup-2", "madeup-2"},
		{"NOTIFY", "https://hooks.slack.com/services/T0/B0/" + random, random},
		{"PING_URL", "https://example.com/ping?id=" + random, random},
		{"ConnectionStrings__Default", "Host=db;Password=hunter2;Database=shop", "hunter2"},
		{"JDBC_URL", "jdbc:postgresql://db/shop?user=shop&password=hunter2&ssl=true", "hunter2"},
		{"JAVA_OPTS", "-Xmx1g -Ddb.password=hunter2", "hunter2"},
		{"ARGS", "--requirepass hunter2 --port 6379", "hunter2"},
		{"ARGS", "--port 6379 --requirepass hunter2", "hunter2"},
		{"redis.conf", "port 6379\nrequirepass hunter2\n", "hunter2"},
		{"app.yaml", "db:\n  host: db\n  password: 'hunter2'\n", "hunter2"},
		{"app.json", `{"db":{"host":"db","password":"hunter2"}}`, "hunter2"},
		{"wp-config.php", `define('DB_PASSWORD', 'hunter2');`, "hunter2"},
		{"tls.pem", "-----BEGIN PRIVATE KEY-----\nMIIE\n-----END PRIVATE KEY-----\n", "MIIE"},
		{"LDAP_BINDPW", "hunter2", whole},
		{"DBPW", "hunter2", whole},
		{"nslcd.conf", "uri ldap://a\nbindpw hunter2\n", "hunter2"},
		{"CS", "Server=db;Uid=a;Pwd=hunter2;", "hunter2"},
		{"ODBC", "DSN=a;PWD={a;b};UID=a", "a;b {a"},
		{"TELEGRAM_BOT", bot, whole},
		{"NOTIFY", "tgram://" + bot + "/-1001234567890", bot + " " + bot[10:]},
		{"NOTIFY", "discord://" + random + "@123456789012345678", random},
		{"NOTIFY", "gotify://push.example.com/AzyoeNS.D4iJLVa?title=NightlyBackups", "AzyoeNS.D4iJLVa"},
		{"netrc", "machine a.test login ada password first\ndefault login bob password second\n", "first second"},
		{"settings.xml", "<server><username>ada</username><password>hunter2</password></server>", "hunter2"},
		{"a.xml", "<db:password type='plain'>\n  <![CDATA[a<b]]>\n</db:password>", "a<b"},
		{"web.config", `<add key="SmtpPassword" value="first"/><entry key='database.password'>second</entry>`, "first second"},
	} {
		want := strings.Fields(tt.want)
		if tt.want == whole {
			want = []string{tt.value}
		}
		if got := Credentials(tt.name, tt.value); !slices.Equal(got, want) {
			t.Errorf("%s=%s: got %q, want %q", tt.name, tt.value, got, want)
		}
	}
}

func TestOrdinaryValuesAreNoCredentials(t *testing.T) {
	for _, tt := range []struct{ name, value string }{
		{"PWD", "/opt"},
		{"start.sh", "PWD=/\nPWD=$(pwd)\npwd=`pwd`\nOLDPWD=/x\n"},
		{"help.txt", "Your login and password combination is wrong.\nThe default password changes."},
		{"form.html", `<label for="password">Your password</label><input name="password" value=""><b>Password</b>`},
		{"pom.xml", "<password>${env.PASSWORD}</password><key>CFBundleName</key>"},
		{"NOTIFY", "mattermost://chat.example.com/general"},
		{"RAILS_ENV", "production"},
		{"POSTGRES_USER", "postgres"},
		{"DB_PASSWORD", ""},
		{"ALLOW_EMPTY_PASSWORD", "yes"},
		{"DB_PASSWORD_FILE", "/run/secrets/db"},
		{"TLS_KEY", "/etc/ssl/site.key"},
		{"TOKEN_TTL", "3600s"},
		{"PASSWORD_RESET_SUBJECT", "Reset your password"},
		{"STRIPE_PUBLISHABLE_KEY", random},
		{"GIT_SHA", "e797e366a9f143f619b9bf0c44085419f559dec3"},
		{"CACHE_BYPASS", "cookie"},
		{"QUEUE", "orders-eu-west-1-production"},
		{"WEBHOOK_URL", "https://n8n.example.com/api/webhook"},
		{"DATABASE_URL", "postgres://shop@db:5432/shop"},
		{"PROFILE", "https://example.com:8443/users/@alice"},
		{"app.py", "password = os.environ['DB']\ntoken: ${TOKEN}\n"},
		{"nginx.conf", "location / {\n  proxy_pass http://web:8080;\n}\n"},
	} {
		if got := Credentials(tt.name, tt.value); len(got) > 0 {
			t.Errorf("%s=%s: got %q", tt.name, tt.value, got)
		}
	}
}

func TestOnlyClearCasesAreObvious(t *testing.T) {
	for text, want := range map[string]bool{
		"POSTGRES_PASSWORD=hunter2": true, "API_TOKEN=abc": true, "URL=postgres://shop:hunter2@db/shop": true,
		"ALLOW_EMPTY_PASSWORD=yes": false, "DB_PASSWORD=/run/secrets/db": false, "SESSION_COOKIE=sid": false, "BUILD_NO=" + random: false,
	} {
		name, value, _ := strings.Cut(text, "=")
		if got := IsObvious(name, value); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}
