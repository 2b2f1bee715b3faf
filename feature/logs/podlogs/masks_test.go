package podlogs_test

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/feature/logs/logtest"
)

const oldPassword, newPassword = "made-up-old", "made-up-new"

// output returns the lines that a query finds in the namespace shop, each before a bar.
func output(t testing.TB, m *logtest.Machine, q logs.Query) string {
	t.Helper()
	var all strings.Builder
	q.Key = api.Key{Namespace: "shop"}
	err := m.Stream(t.Context(), q, func(l *apiv1.LogLine) error {
		if l.GetStream() == oci.Stdout {
			all.WriteString(string(l.GetLine()) + "|")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}

func TestCredentialsStayMaskedAfterTheMachineHasLostThem(t *testing.T) {
	m := logtest.New(t, 1<<20)
	m.Credentials = []string{oldPassword}
	m.Say("web-0", "login with "+oldPassword)
	if err := m.Begin(t.Context(), "web-0", oci.LogDir(m.Config.StateDir, "web-0")); err != nil {
		t.Fatal(err)
	}
	if got := output(t, m, logs.Query{}); got != "login with ***|" {
		t.Errorf("while the pod runs: %q", got)
	}

	m.Credentials = []string{newPassword}
	if err := m.RecordCredentials(t.Context(), "shop"); err != nil {
		t.Fatal(err)
	}
	m.Say("web-0", "now "+newPassword)
	if got := output(t, m, logs.Query{}); got != "login with ***|now ***|" {
		t.Errorf("after a rotation: %q", got)
	}

	m.Credentials = nil
	m.Remove("web-0")
	m.Restart()
	if got := output(t, m, logs.Query{}); got != "login with ***|now ***|" {
		t.Errorf("after the pod's end: %q", got)
	}
	if got := output(t, m, logs.Query{Raw: true}); got != "login with "+oldPassword+"|now "+newPassword+"|" {
		t.Errorf("raw: %q", got)
	}

	files, _ := filepath.Glob(filepath.Join(m.Config.StateDir, "ended", "*", "pod.credentials"))
	if text, err := os.ReadFile(files[0]); err != nil || bytes.Contains(text, []byte(`["`)) {
		t.Errorf("the credentials are not encrypted: %q, %v", text, err)
	}
	if err := os.WriteFile(files[0], []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	m.Restart()
	if got := output(t, m, logs.Query{}); got != "***|***|" {
		t.Errorf("with a damaged file: %q", got)
	}
}

func TestASearchTellsNothingAboutACredential(t *testing.T) {
	m := logtest.New(t, 1<<20)
	m.Credentials = []string{oldPassword}
	m.Say("web-0", "login with "+oldPassword)
	if got := output(t, m, logs.Query{Grep: regexp.MustCompile("with m"), Tail: 1}); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestACredentialIsMaskedWhereALongLineIsCut(t *testing.T) {
	part := func(text string) string { return strings.Replace(logtest.Line(time.Now(), text), " o f ", " o p ", 1) }
	for _, length := range []int{10, logs.MaxLine} { // the reader joins the parts of the first, and not those of the second
		for cut := 1; cut < len(oldPassword); cut++ {
			m := logtest.New(t, 1<<30)
			m.Credentials = []string{oldPassword}
			m.Write("web-0", 1, 1, part(strings.Repeat(".", length)+oldPassword[:cut]), logtest.Line(time.Now(), oldPassword[cut:]+"!"))
			if got := strings.Trim(output(t, m, logs.Query{}), ".*|"); got != "!" {
				t.Errorf("after %d bytes, cut at %d: %q", length, cut, got)
			}
		}
	}
}
