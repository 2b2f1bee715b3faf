//go:build apps

package apps

import (
	"fmt"
	"strings"
	"testing"
)

// refuses checks that applying some files fails with a message that has all parts.
func (l lab) refuses(names []string, parts ...string) {
	l.t.Helper()
	out, ok := l.tryPeer(append([]string{"apply"}, files(names...)...)...)
	for _, part := range parts {
		if ok || !strings.Contains(out, part) {
			l.t.Errorf("%v: want a refusal with %q, got\n%s", names, part, out)
		}
	}
}

func TestWordPress(t *testing.T) {
	l := newLab(t, "wordpress", "mariadb")
	l.apply("wordpress/compose.yaml", "wordpress/site.yaml")
	dir := t.TempDir()
	curl := fmt.Sprintf("cd %s; curl -sS -m 90 -b jar -c jar --resolve blog.test:80:127.0.0.1 ", dir)

	account := "weblog_title=Lab&user_name=admin&admin_password=labpass&admin_password2=labpass&pw_weak=1&admin_email=a@blog.test"
	l.on(2, curl+"'http://blog.test/wp-admin/install.php?step=2' -d '"+account+"&blog_public=0'", "Success!|Already Installed")
	l.on(3, curl+"-w '%{redirect_url}' http://blog.test/wp-login.php -d 'log=admin&pwd=labpass'", "/wp-admin/")
	nonce := l.on(1, curl+"'http://blog.test/wp-admin/admin-ajax.php?action=rest-nonce'", `^\w{10}$`)
	upload := curl + "-H 'X-WP-Nonce: " + nonce + "' -F file=@up.txt 'http://blog.test/?rest_route=/wp/v2/media' | jq -r .source_url"
	url := strings.TrimSpace(l.on(2, "echo uploaded >"+dir+"/up.txt; "+upload, "^http://"))

	for n := 1; n <= 3; n++ {
		l.on(n, curl+url, "^uploaded\n")
	}
	l.on(2, curl+"-H 'X-Forwarded-For: 192.0.2.9' -o /dev/null http://blog.test/?who", "")
	l.logs("blog/wordpress", `(?m)^(127\.0\.0\.1|192\.0\.2\.9) .*\?who`) // Apache trusts the site's address

	l.refuses([]string{"wordpress/compose.yaml", "wordpress/two.yaml"}, "8080", "Site")
	for _, override := range []string{"wordpress/two-expose.yaml", "wordpress/two-site.yaml"} {
		l.apply("wordpress/compose.yaml", override, "wordpress/site.yaml")
		l.on(3, curl+url, "^uploaded\n")
	}
}

func TestGitea(t *testing.T) {
	l := newLab(t, "gitea", "postgres")
	l.apply("gitea/compose.yaml")
	api := "curl -fsS -m 60 --resolve git.test:80:127.0.0.1 -H 'Content-Type: application/json' http://git.test/api/v1/"
	l.on(1, api+"version", "version")
	l.in("forge/server", "HOME=/data/git USER=git setpriv --reuid git --regid git --init-groups gitea admin user create --admin "+
		"--username ann --password labpassword --email a@git.test --must-change-password=false", "successfully created")

	dir := t.TempDir()
	shell(t, dir, "ssh-keygen -q -t ed25519 -N '' -C lab -f key; git init -q -b main r")
	l.on(1, api+`user/repos -u ann:labpassword -d '{"name": "r"}'`, `"ann/r"`)
	key := strings.TrimSpace(contentOf(t, dir+"/key.pub"))
	l.on(1, api+`user/keys -u ann:labpassword -d '{"title": "k", "key": "`+key+`"}'`, "ssh-ed25519")

	commit := "cd " + dir + "/r; head -c 5000000 /dev/urandom >f; git add f; git -c user.name=a -c user.email=a@git.test commit -qm x; "
	l.on(2, commit+"git -c http.curloptResolve=git.test:80:127.0.0.1 push http://ann:labpassword@git.test/ann/r.git main", "main -> main")
	ssh := "ssh -F /dev/null -i ../key -o IdentitiesOnly=yes -o BatchMode=yes -o UserKnownHostsFile=../known -o StrictHostKeyChecking=no"
	for n := 1; n <= 3; n++ {
		l.on(1, commit+fmt.Sprintf("GIT_SSH_COMMAND='%s' git push ssh://git@10.64.0.%d:222/ann/r.git main", ssh, n), "main -> main")
	}
}

func TestProxies(t *testing.T) {
	l := newLab(t, "nginx", "clients")
	l.apply("proxies/compose.yaml")
	answer := func() {
		for _, port := range []string{"8080", "8081"} {
			l.on(2, "curl -fsS -m 5 http://10.64.0.3:"+port+"/", "^app")
		}
	}
	answer()

	l.peer("stop", "deployment/front/app")
	l.on(2, "! curl -fsS -m 1 http://10.64.0.3:8080/", "")
	l.peer("start", "deployment/front/app")
	answer() // nginx has resolved the name only once
}

func TestPorts(t *testing.T) {
	l := newLab(t, "clients")
	l.apply("small/ports/a.yaml", "small/ports/site.yaml")
	l.refuses([]string{"small/ports/b.yaml"}, "8080", "project-a")
	l.on(2, "curl -fsS -m 5 -H 'Host: a.test' http://10.64.0.3/", "project a")

	l.apply("small/ports/hairpin.yaml")
	for _, pod := range strings.Fields(l.peer("get", "pods", "-n", "hairpin", "-o", "name")) {
		l.in(pod, "for at in 10.64.0.{1,2,3} host.docker.internal; do curl -fsS -m 5 http://$at:8080/; done", "^(project a\n){4}$")
	}
}

func TestSmallProject(t *testing.T) {
	l := newLab(t, "clients", "postgres", "redis")
	l.apply("small/compose.yaml")
	l.on(2, "curl -fsS -m 20 -H 'Host: slow.test' http://10.64.0.3/2", "done")
	l.in("small/app", "cat /conf/a; touch /empty/x /state/x", "^a\n")

	const psql = "psql -h pg -U postgres -At "
	l.in("small/pg", "PGPASSWORD=pw "+psql+"-c 'create table kept as select 7 n'", "SELECT 1")
	l.peer("restart", "deployment/small/pg")
	l.in("small/pg", "PGPASSWORD=pw "+psql+"-c 'select n from kept'", "^7\n")
}
