package compose

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

// private is in each file and variable of the computer, and in the name of its working and home directory.
const private = "private0of0this0computer"

// furnish fills a directory with files that Compose would accept, and makes it the working and home directory.
func furnish(t *testing.T, dir string) {
	for name, content := range map[string]string{
		".env": "V=" + private, "other.env": "V=" + private, "conf/a": private, "Dockerfile": "FROM " + private, "Caddyfile": private,
		"compose.yaml": "services: {b: {image: " + private + "}}", "traefik.yml": "entryPoints: {" + private + ": {address: ':80'}}",
		".docker/config.json": `{"auths": {"registry.example.com": {"auth": "` + private + `"}}}`,
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	t.Chdir(dir)
	t.Setenv("HOME", dir)
	for _, name := range []string{"V", "DB_PASSWORD", "COMPOSE_PROJECT_NAME", "COMPOSE_PROFILES"} {
		t.Setenv(name, private)
	}
}

func TestPastedTextReadsNothingOfTheComputer(t *testing.T) {
	const refused, plain = "was not pasted", "services: {a: {image: a}}\n"
	with := func(settings string) string { return "services: {a: {image: a, " + settings + "}}\n" }
	proxied := with("labels: {traefik.http.routers.a.rule: 'Host(`a.example.com`)'}}, " +
		"proxy: {image: traefik, profiles: [other], ports: ['80:80'], volumes: ['DIR/traefik.yml:/etc/traefik/traefik.yml']")

	for name, c := range map[string]struct{ text, want string }{
		"env_file":               {with("env_file: other.env"), "services.a.env_file: other.env " + refused},
		"env_file .env":          {with("env_file: .env"), ".env " + refused},
		"absolute env_file":      {with("env_file: [{path: DIR/other.env, format: raw}]"), refused},
		"env_file at home":       {with("env_file: ~/other.env"), refused},
		"optional env_file":      {with("env_file: [{path: other.env, required: false}]"), refused},
		"label_file":             {with("label_file: DIR/other.env"), refused},
		"files of a hook":        {with("pre_start: [{command: [a], label_file: [DIR/other.env], env_file: [DIR/other.env]}]"), refused},
		"include":                {plain + "include: [DIR/compose.yaml]", refused},
		"include of variables":   {plain + "include: [{env_file: DIR/other.env}]", refused},
		"a later document":       {plain + "---\ninclude: [compose.yaml]", refused},
		"extends":                {"services: {a: {extends: {file: DIR/compose.yaml, service: b}}}", refused},
		"extends of no path":     {"services: {a: {extends: {file: 1, service: b}}}", "must be a path"},
		"extends within":         {"services: {a: {extends: b}, b: {image: b}}", "deployment/p/a"},
		"secret from a file":     {with("secrets: [s]") + "secrets: {s: {file: DIR/conf/a}}", refused},
		"config from a file":     {with("configs: [c]") + "configs: {c: {file: ./conf/a}}", refused},
		"secret from a variable": {with("secrets: [s]") + "secrets: {s: {environment: V}}", "V is not set"},
		"config from a variable": {with("configs: [c]") + "configs: {c: {environment: V}}", "V is not set"},
		"mounted file":           {with("volumes: [./traefik.yml:/a]"), "services.a.volumes: ./traefik.yml " + refused},
		"mounted Caddyfile":      {with("volumes: [./Caddyfile:/a]"), refused},
		"read-only directory":    {with("volumes: ['./conf:/a:ro']"), refused},
		"working directory":      {with("volumes: ['${PWD}:/a']"), refused},
		"home directory":         {with("volumes: ['~/conf:/a']"), "~/conf " + refused},
		"device at home": {
			with("volumes: [v1:/a]") + "volumes: {v1: {driver: local, driver_opts: {type: none, o: bind, device: ~/conf}}}", "absolute",
		},
		"directory for data":  {with("volumes: [./conf:/a]"), "./conf becomes volume/p/conf, which gets no files"},
		"path of a machine":   {with("volumes: [DIR/conf:/a]"), "must exist on the machine"},
		"settings of a proxy": {proxied, refused},
		"build":               {"services: {a: {build: .}}", refused},
		"build with an image": {with("build: ."), "`peer deploy` builds the image a"},
		"watched files":       {with("develop: {watch: [{path: ~/conf, action: rebuild}]}"), "deployment/p/a"},
		"variables":           {with("environment: {V: , A: '$V $HOME $PWD', B: $DB_PASSWORD}"), "HOME is not set"},
		"Docker's logins":     {"services: {a: {image: registry.example.com/a}}", "deployment/p/a"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), private)
			outcome := func() string {
				p, err := ReadText(t.Context(), strings.ReplaceAll(c.text, "DIR", dir), "", Options{Name: "p"})
				if err != nil {
					return err.Error()
				}
				return fmt.Sprint(p.Objects, p.Notes, p.Omitted)
			}

			bare := outcome()
			furnish(t, dir)
			if furnished := outcome(); furnished != bare {
				t.Errorf("the computer changes the outcome from\n%s\nto\n%s", bare, furnished)
			}
			if !strings.Contains(bare, c.want) {
				t.Errorf("%q is not in\n%s", c.want, bare)
			}
		})
	}
}

func TestPastedTextNamesItsProject(t *testing.T) {
	furnish(t, filepath.Join(t.TempDir(), private))
	const text = "services: {a: {image: a}}\n"
	if _, err := ReadText(t.Context(), text, "", Options{}); err == nil || !strings.Contains(err.Error(), "has no name") {
		t.Errorf("without a name: %v", err)
	}
	for text, env := range map[string]string{text + "name: shop": "", text: "COMPOSE_PROJECT_NAME=shop"} {
		if p, err := ReadText(t.Context(), text, env, Options{}); err != nil || p.Namespace != "shop" {
			t.Errorf("%q with %q: %v, %v", text, env, p, err)
		}
	}
}

func TestPastedTextMeansTheSameAsItsFiles(t *testing.T) {
	const env = "TAG=2\nDB_PASSWORD=a-very-long-password\n"
	const text = `name: shop
services:
  web: {image: "web:$TAG", env_file: .env, ports: ["8080:80"], labels: {team: a}, volumes: ["./data/db:/db:ro", /srv:/srv]}
  db: {image: db, env_file: [{path: ./.env, format: raw}], volumes: ["./data/db:/db", "logs:/logs"], secrets: [s]}
volumes: {logs: }
secrets: {s: {environment: DB_PASSWORD}}`
	pasted, err := ReadText(t.Context(), text, env, Options{})
	if err != nil {
		t.Fatal(err)
	}

	t.Chdir(t.TempDir())
	for name, content := range map[string]string{"compose.yaml": text, ".env": env} {
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	read, err := Read(t.Context(), Options{Files: []string{"compose.yaml"}})
	if err != nil {
		t.Fatal(err)
	}
	if !maps.EqualFunc(pasted.Objects, read.Objects, maps.Equal[api.Fields, api.Fields]) {
		t.Errorf("the text gives\n%v\nand the files\n%v", pasted.Objects, read.Objects)
	}
}

func TestPastedTextIsRefusedWithARemedy(t *testing.T) {
	for text, want := range map[string]string{
		"{a: {image: a, env_file: ./.env}}":                             "paste its text",
		"{a: {image: a, profiles: [debug]}}":                            "no service is selected",
		"{a: {image: a, volumes: [./.n8n:/data]}}":                      "a named volume",
		"{a: {image: a, volumes: [./sql:/docker-entrypoint-initdb.d]}}": "./sql was not pasted",
		"{a: {image: a, volumes: [./settings:/etc/a.conf]}}":            "./settings was not pasted",
		"{a: {image: a}}\njobs: {j: {extends: {file: 1, service: a}}}":  "jobs.j.extends.file must be a path",
	} {
		if _, err := ReadText(t.Context(), "services: "+text, "", Options{Name: "p"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestPastedTextTakesNothingFromADeployedProject(t *testing.T) {
	const text = "name: p\nservices: {a: {image: a, expose: [80], volumes: [./conf:/app/.conf]}}"
	furnish(t, t.TempDir())
	if err := os.WriteFile("compose.yaml", []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	pasteOverFiles := func(o Options) error {
		o.Files = []string{"compose.yaml"}
		deployed, err := Read(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		pasted, err := ReadText(t.Context(), text, "", o)
		if err != nil {
			t.Fatal(err)
		}

		if _, err := pasted.Track(t.Context(), cluster(deployed.Objects), true); err != nil {
			return err
		}
		for key, fields := range deployed.Objects {
			if !maps.Equal(pasted.Objects[key], fields) {
				t.Errorf("%s changes from\n%v\nto\n%v", key, fields, pasted.Objects[key])
			}
		}
		return nil
	}

	if err := pasteOverFiles(Options{}); err == nil || !strings.Contains(err.Error(), "deployment/p/a gets files from ./conf") {
		t.Errorf("with files: %v", err)
	}
	if err := pasteOverFiles(adopting(&Adoption{})); err != nil {
		t.Errorf("after a takeover: %v", err)
	}
	if err := cmp.Or(os.Remove("conf/a"), pasteOverFiles(Options{})); err != nil {
		t.Errorf("with an empty directory: %v", err)
	}
}

func TestOnlyOnePackageReachesTheComputer(t *testing.T) {
	direct := regexp.MustCompile(`(?m)^\s*(import )?"(os|os/\w+|syscall|io/ioutil)"$|filepath\.(Abs|EvalSymlinks|Glob|Walk)|envfile\.ReadText`)
	own, _ := filepath.Glob("*.go")
	below, _ := filepath.Glob("internal/*/*.go")
	for _, file := range append(own, below...) {
		if strings.HasSuffix(file, "_test.go") || filepath.Base(filepath.Dir(file)) == "computer" {
			continue
		}
		if code, err := os.ReadFile(file); err != nil || direct.Match(code) {
			t.Errorf("%s uses %s, which pasted text must not reach; use computer.Access (%v)", file, direct.Find(code), err)
		}
	}
}
