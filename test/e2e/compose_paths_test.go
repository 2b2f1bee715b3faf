//go:build system

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestWritersOfAPathFindItsMachineInOtherProjectsAndAfterADeletion(t *testing.T) {
	c, dir := need(t), t.TempDir()
	write := func(project, more string, services ...string) string {
		text := "name: " + project + "\nservices:\n"
		for _, name := range services {
			text += "  " + name + `: {image: "` + helloImage + `", restart: always, volumes: ["/tmp:/shared"]` + more + "}\n"
		}
		file := filepath.Join(dir, project+".yaml")
		check(t, os.WriteFile(file, []byte(text), 0o644))
		return file
	}

	first := write("paths-a", ", deploy: {placement: {constraints: [node.hostname != m1, node.hostname != m3]}}", "one")
	c.must(t, 1, "deploy", "-f", first)
	second := write("paths-b", "", "other")
	c.must(t, 1, "apply", "-f", second)
	defer c.must(t, 1, "delete", "-f", second)
	if got := c.must(t, 1, "get", "deployment/paths-b/other", "-o", "yaml"); !regexp.MustCompile(`hostname"?: "?m2`).MatchString(got) {
		t.Errorf("another project does not follow the writer to m2:\n%s", got)
	}

	c.must(t, 1, "delete", "-f", first)
	if got := c.must(t, 1, "get", "deployment/paths-a/one", "--at", "1", "-o", "json"); !strings.Contains(got, "m2") {
		t.Errorf("the deleted writer has lost its tie to m2:\n%s", got)
	}
}
