package compose

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

// readProject reads the compose.yaml among the files, which are given as name and content.
func readProject(t *testing.T, files ...string) (*Project, error) {
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		path := filepath.Join(dir, files[i])
		os.MkdirAll(filepath.Dir(path), 0o755)
		os.WriteFile(path, []byte(files[i+1]), 0o644)
	}
	return Read(t.Context(), Options{Files: []string{filepath.Join(dir, "compose.yaml")}, Name: "p"})
}

// said returns the error or the notes for a project.
func said(t *testing.T, files ...string) string {
	p, err := readProject(t, files...)
	if err != nil {
		return err.Error()
	}
	return strings.Join(p.Notes, "\n")
}

func repeated(format string, count int) string {
	var b strings.Builder
	for i := range count {
		fmt.Fprintf(&b, format, i, i+1, i+2)
	}
	return b.String()
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	const plain = "services:\r\n  a: {image: a}\r\n"
	wide := strings.Join(strings.Split(plain, ""), "\x00") + "\x00"

	for _, content := range []string{
		`{"services": {"a": {"image": "a", "command": "\ud83d\ude00"}}}`, "# c\n{services: {a: {image: a},}}",
		"\ufeff" + plain, "\xff\xfe" + wide, "name: a\n---\n" + plain, "{\n\t\"services\": {\"a\": {\"image\": \"a\"}}}",
	} {
		if _, err := readProject(t, "compose.yaml", content); err != nil || !Is([]byte(content)) {
			t.Errorf("%q: %v", content, err)
		}
	}
	for _, content := range []string{"\ufeffkind: Pod\nvolumes: {}", `{"kind": "Pod", "volumes": {}}`, `[{"services": {}}]`} {
		if Is([]byte(content)) {
			t.Errorf("%q counts as a Compose file", content)
		}
	}
}

func TestJSONIsReadAsJSON(t *testing.T) {
	const head = "{\"services\": {\"a\": {\"image\": \"a\",\n"

	p, err := readProject(t, "compose.yaml", head+`"environment": {"A": "\ud83d\ude00\/`+"\u0085 \u2028"+`", "B": "010", "C": null}}}}`)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"A": "😀/\u0085 \u2028", "B": "010"} {
		if got := cluster(p.Objects).variable("a", name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}

	for members, want := range map[string]string{`"image": "b"`: "line 2", `"mem_limit": "x"`: "compose.yaml:2: "} {
		if got := said(t, "compose.yaml", head+members+"}}}"); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", members, got, want)
		}
	}
}

func TestWrongBlanksAreNamed(t *testing.T) {
	for content, want := range map[string]string{
		"services:\n\ta: {}": ":2: a tab", "services:\n  a:\n    image:\u00a0a\n    user: b": "no-break",
	} {
		if got := said(t, "compose.yaml", content); !strings.Contains(got, want) {
			t.Errorf("%q: %s", content, got)
		}
	}
}

func TestEveryEnvFileIsReportedWithoutItsValues(t *testing.T) {
	for file, compose := range map[string]string{
		".env":     "services: {a: {image: a}}",
		"app.env":  "services: {a: {image: a, env_file: app.env}}",
		"labels":   "services: {a: {image: a, label_file: labels}}",
		"sub/.env": "include: [sub/compose.yaml]",
	} {
		for _, line := range []string{"A=pa$hunter2", `A="hunter2`, "A=hunter2\xfc"} {
			got := said(t, "compose.yaml", compose, "sub/compose.yaml", "services: {b: {image: b}}", file, line)
			if !strings.Contains(got, file+":1: ") || strings.Contains(got, "hunter2") {
				t.Errorf("%q in %s: %s", line, file, got)
			}
		}
	}
}

func TestErrorsOfYAMLQuoteNoValue(t *testing.T) {
	for _, value := range []string{"*hunter2", "!!int hunter2", "!!binary hunter2", "!!timestamp hunter2"} {
		got := said(t, "compose.yaml", "services:\n  a:\n    image: a\n    environment:\n      PASSWORD: "+value+"\n")
		if !strings.Contains(got, "compose.yaml:5: ") || !strings.Contains(got, "quotes") || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s", value, got)
		}
	}
}

func TestRawEnvFile(t *testing.T) {
	p, err := readProject(t, "e", "# c\nA='pa$word\r\n",
		"compose.yaml", "services: {a: {image: a, env_file: [{path: e, format: raw}, {path: none, required: false}]}}")
	if err != nil || cluster(p.Objects).variable("a", "A") != "'pa$word" {
		t.Errorf("got %v, %v", p, err)
	}
}

func TestNamesOfSecrets(t *testing.T) {
	for name, secret := range map[string]bool{
		"REDISPASS": true, "MYSQL_PWD": true, "DBPWD": true, "ADMIN_PW": true, "GPG_PASSPHRASE": true, "APIKEY": true,
		"PWD": false, "OLDPWD": false, "CACHE_BYPASS": false, "DB_PASSWORD_FILE": false,
	} {
		p, err := readProject(t, "compose.yaml", "services: {a: {image: a, environment: {"+name+": hunter2}}}")
		if err != nil {
			t.Fatal(err)
		}
		if spec := fmt.Sprint(p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}]); strings.Contains(spec, "hunter2") == secret {
			t.Errorf("%s: %s", name, spec)
		}
	}
}

func TestValuesThatYAMLChangesGetANote(t *testing.T) {
	got := said(t, "compose.yaml", `x-env: &env {MODE: 0755}
services:
  a:
    image: a
    cpus: 0.50
    environment: {<<: *env, VERSION: 1.10, DB_PASSWORD: 0123, PORT: 80, DEBUG: true, QUOTED: "1.10"}`)

	for _, want := range []string{":1: MODE: 0755 becomes 493,", ":6: VERSION: 1.10 becomes 1.1,", "value of DB_PASSWORD changes"} {
		if !strings.Contains(got, want) || strings.Count(got, "as in Docker") != 3 || strings.Contains(got, "0123") {
			t.Errorf("want %q in three notes:\n%s", want, got)
		}
	}
}

func TestDependencies(t *testing.T) {
	layers := repeated("  s%d: {image: a, depends_on: [s%d, s%d]}\n", 100) // more than 10^20 paths
	for last, want := range map[string]string{
		"  s100: {image: a}\n  s101: {image: a}":                    "",
		"  s100: {image: a}\n  s101: {image: a, depends_on: [s99]}": "s99 -> s101 -> s99",
		"  s100: {image: a}\n  s101: {image: a, profiles: [x]}":     "add --profile x",
		"  s100: {image: a}": "s101, but there is no such service",
	} {
		got := said(t, "compose.yaml", "services:\n"+layers+last)
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%s: %s", last, got)
		}
	}
}

func TestLimits(t *testing.T) {
	doubling := "x-0: &a0 [x]\n" + repeated("x-%[2]d: &a%[2]d [*a%[1]d, *a%[1]d, *a%[1]d, *a%[1]d]\n", 14)
	for want, content := range map[string]string{
		"limit of 1 MiB":          strings.Repeat("#", maxFile+1),
		"more than 100000 values": doubling,
		"limit is 32 levels":      "x-a: " + strings.Repeat("[", 40) + strings.Repeat("]", 40),
		"more than 4096 keys":     repeated("x-%[1]d: 1\n", 5000),
		"limit is 500":            "services:\n" + repeated("  s%[1]d: {image: a}\n", 501),
		"more than 256 variables": "x-a: a" + strings.Repeat("${A:-", 300),
		"more than 16 MiB":        "x-a: " + strings.Repeat("$LARGE", 200),
	} {
		for _, files := range [][]string{{"compose.yaml", content}, {"compose.yaml", "include: [b.yaml]", "b.yaml", content}} {
			if got := said(t, append(files, ".env", "LARGE="+strings.Repeat("x", 100_000))...); !strings.Contains(got, want) {
				t.Errorf("want %q, got %.200s", want, got)
			}
		}
	}
}

func TestPlanSaysThatWrittenFilesStay(t *testing.T) {
	project := func(mount, content string) *Project {
		p, err := readProject(t, "compose.yaml", "services: {a: {image: a, volumes: ["+mount+"]}}", "data/db", content, "data/same", "1")
		if err != nil {
			t.Fatal(err)
		}
		return p
	}

	for _, tt := range []struct{ mount, first, second, want string }{
		{"./data:/data", "1", "2", "your db does not overwrite"},
		{"./data:/data", "\x001", "\x002", "your db does not overwrite"},
		{"./data:/data", "1", "1", ""},
		{"./data:/data:ro", "1", "2", ""},
	} {
		p := project(tt.mount, tt.second)
		_, err := p.Track(t.Context(), cluster(project(tt.mount, tt.first).Objects), false)
		if got := strings.Join(p.Notes, "\n"); err != nil || !strings.Contains(got, tt.want) || (tt.want == "" && got != "") {
			t.Errorf("%+v: %s, %v", tt, got, err)
		}
	}
}

func TestPlanWarnsOfNewFilesForAnExistingVolume(t *testing.T) {
	const want = "your db does not overwrite"
	for _, content := range []string{"1", "\x001"} {
		for _, c := range []cluster{{}, {{Kind: "Volume", Namespace: "p", Name: "data"}: {"spec.type": `"directory"`}}} {
			p, err := readProject(t, "compose.yaml", "services: {a: {image: a, volumes: [./data:/data]}}", "data/db", content)
			if err != nil {
				t.Fatal(err)
			}

			_, err = p.Track(t.Context(), c, false)
			if got := strings.Join(p.Notes, "\n"); err != nil || strings.Contains(got, want) != (len(c) > 0) {
				t.Errorf("%q with %d volumes: %s, %v", content, len(c), got, err)
			}
		}
	}
}

func TestAWrongSettingIsReportedWithItsLine(t *testing.T) {
	for setting, want := range map[string]string{
		"mem_limit: lots":      "compose.yaml:4: services.web.mem_limit: invalid size: 'lots'; write a size such as 512m",
		"stop_grace_period: x": "compose.yaml:4: services.web.stop_grace_period: ",
		"cpus: lots":           "compose.yaml:4: error while interpolating services.web.cpus",
		"ports: 3":             "compose.yaml:4: services.web.ports must be",
		"prots: 3":             "compose.yaml:4: services.web.prots is not a setting of Compose",
		"volumes:\n    - type: tmpfs\n      target: /t\n      tmpfs: {size: lots}": "compose.yaml:7: services.web.volumes.0.tmpfs.size: ",
	} {
		got := said(t, "compose.yaml", "services:\n  web:\n    image: a\n    "+setting+"\n")
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnExportedComposeFileDoesNotLeadOutOfANamedDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"shop", "blog"} {
		if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "compose.yaml"), nil, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	shop, _ := filepath.Abs("shop/compose.yaml")

	for _, c := range []struct{ dir, variable, want string }{
		{".", shop, shop},
		{"shop", shop, shop},
		{"blog", shop, "blog/compose.yaml"},
		{"blog", "shop/compose.yaml", "blog/compose.yaml"},
	} {
		found, err := Options{Environment: []string{"COMPOSE_FILE=" + c.variable}}.In(c.dir)
		if err != nil || !slices.Equal(found.Files, []string{c.want}) {
			t.Errorf("%+v: got %v, %v", c, found.Files, err)
		}
	}
}

func TestAVolumeWhoseNameIsOneLetterIsReported(t *testing.T) {
	p := converts(t, `a: {image: a, volumes: ["d:/data"]}}`+"\nvolumes: {d: ", nil)
	if omitted := strings.Join(p.Omitted, "\n"); !strings.Contains(omitted, "nothing is mounted at /data") {
		t.Errorf("it omits %q", omitted)
	}
}
