package compose

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

func TestHooksKeepTheirOrderAndSettings(t *testing.T) {
	const at = "Deployment/a " + app
	p := converts(t, `a: {image: a, pre_stop: [{command: [flush, now], privileged: true}],
  post_start: [{command: "chown -R 1 /data", user: root}, {command: warm, working_dir: /srv, environment: {A: "1", B: ""}}]}`,
		map[string]string{
			at + "postStart.hook-01.command": `["chown","-R","1","/data"]`, at + "postStart.hook-01.user": `"root"`,
			at + "postStart.hook-02.workdir": `"/srv"`, at + "postStart.hook-02.env.A": `"1"`, at + "postStart.hook-02.env.B": `""`,
			at + "preStop.hook-01.command": `["flush","now"]`,
		})
	if omitted := fmt.Sprint(p.Omitted); len(p.Omitted) != 1 || !strings.Contains(omitted, "pre_stop.privileged") {
		t.Errorf("it omits %s, want only pre_stop.privileged", omitted)
	}
}

func TestHooksPutNoSecretIntoTheSpec(t *testing.T) {
	const password = "a-very-long-password"
	for hook, kept := range map[string]bool{
		`{command: x, environment: {DB_PASSWORD: "${DB_PASSWORD}"}}`:   true,
		`{command: x, environment: {PGPASSWORD: "${DB_PASSWORD}"}}`:    false,
		`{command: x, environment: {A: "to ${DB_PASSWORD}"}}`:          false,
		`{command: x, environment: {URL: "db://u:` + password + `@"}}`: false,
		`{command: [x, "${DB_PASSWORD}"]}`:                             false,
	} {
		for _, environment := range [][]string{nil, {"DB_PASSWORD=" + password}} {
			p, err := read(t, `a: {image: a, environment: {DB_PASSWORD: "${DB_PASSWORD}"}, post_start: [`+hook+`]}`,
				Options{Environment: environment})
			if err != nil {
				t.Fatalf("%s with %v: %v", hook, environment, err)
			}

			spec := p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}]
			if spec.Has(app+"postStart.hook-01.command") != kept || (len(p.Omitted) == 0) != kept || strings.Contains(fmt.Sprint(spec), password) {
				t.Errorf("%s with %v: got %v, omitting %v; want no password, and the hook kept: %t", hook, environment, spec, p.Omitted, kept)
			}
		}
	}
}

func TestHooksThatAPeerWouldRefuseAreOmitted(t *testing.T) {
	for _, settings := range []string{
		`stop_grace_period: 0s, pre_stop: [{command: flush}]`,
		`pre_stop: [{command: flush, working_dir: relative}]`,
		`pre_stop: [{command: ` + strings.Repeat("x", 5000) + `}]`,
	} {
		p := converts(t, `a: {image: a, `+settings+`}`, nil)
		if omitted := fmt.Sprint(p.Omitted); !strings.Contains(omitted, "services.a.pre_stop: ") {
			t.Errorf("%.50s: it omits %s, want pre_stop", settings, omitted)
		}
	}
}

func TestAHookWithAPasswordInItsCommandIsOmitted(t *testing.T) {
	for _, command := range []string{`[psql, "${URL}"]`, `[mysql, "-p${DB_PASSWORD}"]`, `"mysql -p${DB_PASSWORD} shop"`} {
		p, err := read(t, `a: {image: a, post_start: [{command: `+command+`}]}`,
			Options{Environment: []string{"URL=postgres://shop:hidden@db", "DB_PASSWORD=hidden"}})
		if err != nil {
			t.Fatal(err)
		}
		if spec := p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}]; strings.Contains(fmt.Sprint(spec), "hidden") {
			t.Errorf("%s: the spec is %v", command, spec)
		}
	}
}
