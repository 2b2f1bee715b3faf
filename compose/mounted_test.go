package compose

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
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

func TestADeployedArchiveOfTheSameFilesStays(t *testing.T) {
	const file = `services: {a: {image: a, volumes: ["./conf:/conf:ro"]}}`
	var stored bytes.Buffer // as another compressor would write it
	w := zip.NewWriter(&stored)
	f, _ := w.CreateHeader(&zip.FileHeader{Name: "sub/a", Method: zip.Store})
	_, _ = f.Write([]byte("1"))
	_ = w.Close()

	key, archive := secret.Key("p", "compose-conf-zip"), base64.StdEncoding.EncodeToString(stored.Bytes())
	for content, stays := range map[string]bool{"1": true, "2": false} {
		c := cluster{key: {"spec.values.files": api.Str(archive)}}
		c.mustDeploy(t, file, checkout{files: map[string]string{"conf/sub/a": content}})
		if got := c[key].String("spec.values.files"); (got == archive) != stays {
			t.Errorf("the content %s gives the archive %s, want the deployed one: %t", content, got, stays)
		}
	}
}
