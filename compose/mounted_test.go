package compose

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
)

const mountsFiles = `services:
  a: {image: a, volumes: ["./app.ini:/app.ini:ro", "./conf:/conf:ro"], configs: [inline],
    depends_on: {j: {condition: service_completed_successfully}}}
  j: {image: a, volumes: ["./app.ini:/app.ini:ro"]}
configs: {inline: {content: "word=${WORD}"}}`

func withIni(ini string) checkout {
	return checkout{files: map[string]string{"app.ini": ini, "conf/a": "canary-dir", ".env": "WORD=canary-inline"}}
}

var jobKey = api.Key{Kind: "Job", Namespace: "p", Name: "j"}

func TestMountedFilesStayOutOfTheLog(t *testing.T) {
	c, other := cluster{}, cluster{}
	c.mustDeploy(t, mountsFiles, withIni("canary-file"))
	if log := c.logged(); strings.Contains(log, "canary") || !strings.Contains(fmt.Sprint(c), "word=canary-inline") {
		t.Errorf("the log has %s, and the cluster %v", log, c)
	}

	other.mustDeploy(t, mountsFiles, withIni("canary-file"))
	if label := c[jobKey][filesLabel]; label == other[jobKey][filesLabel] {
		t.Errorf("two clusters have the label %s, which helps to guess the file", label)
	}
}

func TestAJobRunsAgainOnlyIfItsFilesChange(t *testing.T) {
	c := cluster{}
	c.mustDeploy(t, mountsFiles, withIni("1"))
	first := fmt.Sprint(c[jobKey])
	for _, content := range []string{"1", "2"} {
		c.mustDeploy(t, mountsFiles, withIni(content))
		if isSame := fmt.Sprint(c[jobKey]) == first; isSame != (content == "1") {
			t.Errorf("the content %s gives %v, after %s", content, c[jobKey], first)
		}
	}
}

func TestADeployedConfigStaysUntilItsFileChanges(t *testing.T) {
	c := cluster{config.Key("p", "app-ini"): {api.Child("spec.files", "app.ini"): api.Str("1")}}
	c.mustDeploy(t, mountsFiles, withIni("1"))
	label := config.Version(fmt.Sprintf("%q", map[string]string{"app.ini": "1"}))
	if job := c[jobKey]; job.String(app+"mounts.app-ini.config") != "app-ini" || job.String(filesLabel) != label {
		t.Errorf("the same file gives %v, which runs the job again", job)
	}

	c.mustDeploy(t, mountsFiles, withIni("canary"))
	if log := c.logged(); strings.Contains(log, "canary") {
		t.Errorf("the log has the changed file: %s", log)
	}
}
