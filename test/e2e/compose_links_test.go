//go:build system

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestComposeProjectsOnOneNetworkFindEachOther(t *testing.T) {
	c := need(t)
	apply := func(project, container, network string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "compose.yaml")
		check(t, os.WriteFile(file, []byte("{name: "+project+", networks: {net: "+network+"}, services: {main: {image: '"+helloImage+
			"', restart: always, networks: [net], container_name: "+container+", environment: {GREETING: "+project+"}}}}"), 0o600))
		c.must(t, 1, "apply", "-f", file, "--project", project)
		c.must(t, 1, "wait", "deployment/"+project+"/main")
	}
	gets := func(project, name, want string) {
		t.Helper()
		until(t, name+" gives "+want+" in "+project, func() bool {
			return strings.Contains(c.ask(t, 1, "", "exec", project+"/main", "--", "/bin/hello", "--get", "http://"+name+":8080").String(), want)
		})
	}
	for _, project := range []string{"reader", "tables"} {
		c.remove(t, "deployment/"+project+"/main", "service/"+project+"/main", "config/"+project+"/compose-objects")
	}
	c.remove(t, "service/reader/pages", "service/tables/rows")

	const shared = "{external: true, name: homelab}"
	apply("reader", "pages", shared)
	apply("tables", "rows", shared)
	gets("reader", "rows", "tables from")
	gets("tables", "pages", "reader from")
	gets("reader", "main", "reader from")

	apply("tables", "rows", "{}")
	gets("reader", "rows", "lookup rows")
	c.must(t, 1, "rollback", "project/tables")
	gets("reader", "rows", "tables from")
}
