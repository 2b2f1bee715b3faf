package compose

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

func TestServicesGetDockersNames(t *testing.T) {
	p := converts(t, `mail: {image: a, hostname: MX.corp.test, networks: {default: {aliases: [smtp, smtp.test., "*.test"]}, lan: {}}},
  main_db: {image: a, container_name: db.local}, web.v2: {image: a, scale: 2, links: ["mail:post.test"]},
  agent: {image: a, network_mode: host, hostname: example.com}}
networks: {lan: {name: Office}`, map[string]string{
		"Service/mail spec.local.names":          `["mx.corp.test","post.test","smtp.test"]`,
		"Service/mail spec.local.podPrefixes":    `["p-mail-","p_mail_"]`,
		"Service/mail spec.local.domains":        `["office","p_default"]`,
		"Service/smtp spec.local.domains":        `["office","p_default"]`,
		"Service/main-db spec.local.names":       `["db.local"]`,
		"Service/main-db spec.local.podPrefixes": "",
		"Service/web-v2 spec.local.names":        `["web.v2"]`,
		"Service/web-v2 spec.local.podPrefixes":  `["p-web.v2-","p_web.v2_"]`,
		"Service/agent spec.local.names":         "",
	})
	if len(p.Omitted) != 1 || !strings.Contains(p.Omitted[0], "*.test is not a name in DNS") {
		t.Errorf("left out: %q", p.Omitted)
	}
}

func TestAFixedAddressIsLeftOutWithARemedy(t *testing.T) {
	p := converts(t, `db: {image: a, networks: {default: {ipv4_address: 10.5.0.2}}}`, nil)
	if len(p.Omitted) != 1 || !strings.Contains(p.Omitted[0], "instead of 10.5.0.2, use the name db") {
		t.Errorf("left out: %q", p.Omitted)
	}
}

func TestAServiceInTheMachinesNetworkHasItsNames(t *testing.T) {
	converts(t, `a: {image: a, network_mode: host}, b: {image: a, network_mode: host, hostname: own}, c: {image: a}`, map[string]string{
		"Deployment/a spec.machineNames": "true",
		"Deployment/a spec.hostname":     "",
		"Deployment/b spec.hostname":     `"own"`,
		"Deployment/c spec.machineNames": "",
	})
}

func TestOnlyDirectoriesKeepTheirSetgidBit(t *testing.T) {
	dir := t.TempDir()
	file, team := filepath.Join(dir, "compose.yaml"), filepath.Join(dir, "team")
	os.WriteFile(file, []byte(`services: {a: {image: a, volumes: ["./team:/team:ro"]}}`), 0o644)
	os.Mkdir(team, 0o755)
	os.WriteFile(team+"/run", nil, 0o755)
	os.Chmod(team, fs.ModeSetgid|fs.ModeSticky|0o775)
	os.Chmod(team+"/run", fs.ModeSetgid|0o750)

	p, err := Read(t.Context(), Options{Files: []string{file}, Name: "p"})
	if err != nil {
		t.Fatal(err)
	}
	got := p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}].Strings(app + "mounts.team.attributes")
	if len(got) != 2 || !strings.HasPrefix(got[0], "0750 ") || !strings.HasPrefix(got[1], "3775 ") {
		t.Errorf("the attributes are %q", got)
	}
	if notes := strings.Join(p.Notes, "\n"); !strings.Contains(notes, "without the setuid and setgid bits of files such as run") {
		t.Errorf("the notes are %q", notes)
	}
}
