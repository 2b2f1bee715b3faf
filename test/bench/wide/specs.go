package wide

import (
	"fmt"
	"strings"
)

// appSpecs has the objects of an app. Its arguments: name, project, replicas, variables, further fields, and a sentence.
const appSpecs = `---
kind: Deployment
name: %[1]s
namespace: %[2]s
spec:
  replicas: %[3]d
  labels: {app: %[1]s}
  %[5]s
  containers:
    app:
      image: ` + image + `
      ports: {http: 8080}
      env: {%[4]s PASSWORD: "${secret/%[1]s:password}"}
      mounts: {settings: {config: %[1]s, path: /data}}
---
{kind: Secret, name: %[1]s, namespace: %[2]s, spec: {generate: {password: 32}}}
---
{kind: Config, name: %[1]s, namespace: %[2]s, spec: {files: {index.html: %[6]s}}}
---
{kind: Service, name: %[1]s-in, namespace: %[2]s, spec: {select: {app: %[1]s}, address: true, ports: {http: {port: 80, target: 8080}}}}
---
{kind: Site, name: %[1]s, namespace: %[2]s, spec: {hosts: [%[1]s.%[2]s.test], to: "%[1]s-in:http"}}
`

// extraSpecs lists objects that some apps have. Their arguments: name and project.
var extraSpecs = []string{
	`{kind: Job, name: %s-job, namespace: %s, spec: {schedule: "0 3 29 2 *", containers: {app: {image: "` + image + `"}}}}`,
	`{kind: Allow, name: %[1]s, namespace: %[2]s, spec: {from: {namespace: "*"}, to: {labels: {app: %[1]s}}}}`,
	`{kind: Volume, name: %s-data, namespace: %s, spec: {type: directory}}`,
}

const (
	// nowhere keeps the pods of an app pending.
	nowhere = "require: {disk: none}"
	// alertSpecs has an alert that waits too long to send anything.
	alertSpecs = `{kind: Secret, name: hook, spec: {values: {url: "http://127.0.0.1:9/"}}}
---
{kind: Alert, name: ops, spec: {webhook: "${secret/hook:url}", for: 1h}}`
)

// app returns the specs of an app.
func (in *inputs) app(name, project, placement string) string {
	specs := fmt.Sprintf(appSpecs, name, project, 1+in.IntN(2), in.variables(in.IntN(12), "%s: %s, "), placement, in.sentence())
	if extra := in.IntN(2 * len(extraSpecs)); extra < len(extraSpecs) {
		specs += "---\n" + fmt.Sprintf(extraSpecs[extra], name, project) + "\n"
	}
	return specs
}

// apps writes the apps a0, a1 and so on, ten in each of the projects p0, p1 and so on. all.yaml has all of them, and the directory
// objects a file for each. one.yaml has a further app, with NAME for its name.
func (in *inputs) apps(n int, placement string) {
	in.write("all.yaml", repeat(n, func(i int) string {
		name, project := fmt.Sprint("a", i), fmt.Sprint("p", i/10)
		specs := in.app(name, project, placement)
		in.write("objects/"+project+"/"+name+".yaml", specs)
		return specs
	}))
	in.write("one.yaml", in.app("NAME", "more", placement))
	in.write("alert.yaml", alertSpecs)
	in.writeJSON("one.json", map[string]any{"text": in.app("pasted", "more", placement)})
}

// compose writes a Compose file whose services have variables, volumes, dependencies and routes. They fit no machine.
func (in *inputs) compose(services int) {
	var volumes strings.Builder
	text := "name: shop\nservices:\n" + repeat(services, func(i int) string {
		service := fmt.Sprintf("  s%d:\n    image: %s\n    expose: [8080]\n", i, image) +
			"    deploy: {placement: {constraints: [node.labels.disk == none]}}\n" +
			"    environment:\n      RELEASE: ${RELEASE:-0}\n" + in.variables(in.IntN(12), "      %s: %s\n")
		if i > 0 && in.IntN(2) == 0 {
			other := in.IntN(i)
			service += fmt.Sprintf("      API_URL: http://s%d:8080\n      DB_PASSWORD: %s\n    depends_on: [s%[1]d]\n", other, in.word())
		}
		if in.IntN(4) == 0 {
			service += fmt.Sprintf("    volumes: [v%d:/data]\n", i)
			fmt.Fprintf(&volumes, "  v%d:\n", i)
		}
		if in.IntN(3) == 0 {
			service += fmt.Sprintf("    labels: [\"traefik.http.routers.s%d.rule=Host(`s%[1]d.test`)\"]\n", i)
		}
		return service
	})
	text += "volumes:\n  spare:\n" + volumes.String()

	in.write("shop/compose.yaml", text)
	in.writeJSON("compose.json", map[string]any{"compose": map[string]any{"text": text, "env": "RELEASE=pasted", "project": "shop"}})
}

// noteKind is a custom kind with a rule.
const noteKind = `kind: Kind
name: note
spec:
  doc: A note is a text.
  fields:
    spec.text: {type: string, required: true, doc: The text.}
    spec.stars: {type: integer, default: 1, doc: Its rating.}
  rules:
    few: {check: spec.stars <= 5, message: a note has at most 5 stars}
`

// values writes a config and an env file with n values, and n objects of a custom kind. excess.env has too many values for a secret.
func (in *inputs) values(n int) {
	config := "kind: Config\nname: big\nspec:\n  values:\n    run: first\n" + in.variables(n, "    %s: %s\n")
	in.write("config.yaml", config)
	in.writeJSON("config.json", map[string]any{"text": strings.Replace(config, "first", "pasted", 1)})
	in.write("values.env", in.variables(n/2, "%s=%s\n"))
	in.write("excess.env", in.variables(n*10, "%s=%s\n"))
	in.write("kind.yaml", noteKind)
	in.write("notes.yaml", repeat(n, func(i int) string {
		return fmt.Sprintf("---\n{kind: Note, name: n%d, spec: {text: first %s, stars: %d}}\n", i, in.sentence(), in.IntN(6))
	}))
}

// boxSpecs has a pod with a volume. It runs on the second machine, so that its data crosses both peers.
const boxSpecs = `{kind: Volume, name: data, spec: {type: directory}}
---
kind: Pod
name: box
spec:
  require: {node.hostname: m2}
  containers:
    app: {image: "` + image + `", ports: {http: 8080}, resources: {logs: 256Mi}, mounts: {data: {volume: data, path: /data}}}
`
