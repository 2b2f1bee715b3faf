//go:build apps

package apps

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"starling.dev/starling/test/dockertest"
)

// Each upload is a file in WordPress's volume, and a row in MariaDB's.
func TestTakeoverOfWordPress(t *testing.T) {
	l, dir := newLab(t), t.TempDir()
	d := dockertest.StartOn(t, labName, 1)
	for _, image := range []string{"wordpress", "mariadb"} {
		d.Must(t, "docker", "load", "-i", archiveOf(t, image))
	}
	file := dir + "/compose.yaml" // Debian's Compose doesn't know `name`
	check(t, os.WriteFile(file, []byte(strings.TrimPrefix(contentOf(t, "testdata/wordpress/compose.yaml"), "name: blog\n")), 0o600))
	d.Must(t, "docker-compose", "-p", "blog", "-f", file, "up", "-d")

	curl := fmt.Sprintf("cd %s; curl -fsS -m 60 --connect-timeout 1 -b jar -c jar http://10.64.0.1:8080/", dir)
	account := "weblog_title=Lab&user_name=admin&admin_password=labpass&admin_password2=labpass&pw_weak=1&admin_email=a@blog.test"
	l.on(2, curl+"'wp-admin/install.php?step=2' -d '"+account+"&blog_public=0'", "Success!|Already Installed")
	l.on(2, curl+"wp-login.php -w '%{redirect_url}' -d 'log=admin&pwd=labpass'", "/wp-admin/")
	nonce := l.on(2, curl+"'wp-admin/admin-ajax.php?action=rest-nonce'", `^\w{10}$`)

	var acknowledged []string // the IDs of the uploads, each of which has its index as its content
	upload := func() {
		post := curl + "'?rest_route=/wp/v2/media' -H 'X-WP-Nonce: " + nonce + "' -F file=@up.txt | jq -j .id"
		acknowledged = append(acknowledged, l.on(2, fmt.Sprintf("echo upload %d >%s/up.txt; %s", len(acknowledged), dir, post), `^\d+$`))
	}
	upload()

	ended := make(chan error, 1) // its length shows the end
	go func() {
		out, err := d.Command(*program, "--lab", labName+"/1", "deploy", "--from-docker", "--project", "blog", "-f", file).CombinedOutput()
		fmt.Printf("%s", out)
		ended <- err
	}()
	for len(ended) == 0 {
		upload()
	}
	check(t, <-ended)
	upload()

	if running := d.Must(t, "docker", "ps", "--quiet"); running != "" {
		t.Errorf("Docker still runs %s", running)
	}
	for i, id := range acknowledged {
		l.on(2, curl+"'?rest_route=/wp/v2/media/"+id+"' | jq -r .source_url | xargs curl -fsS", fmt.Sprintf("^upload %d\n$", i))
	}
	t.Logf("all %d uploads are there", len(acknowledged))
}
