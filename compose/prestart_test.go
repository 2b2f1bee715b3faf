package compose

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

func TestPreStartHooksBecomeJobsThatRunInOrder(t *testing.T) {
	const first, second = "Job/a-pre-start-1 ", "Job/a-pre-start-2 "
	p := converts(t, `db: {image: db}, a: {image: a, user: "7", environment: {A: "1", B: "2"}, depends_on: [db], expose: [80],
  volumes: ["data:/data", "./files:/files"], hostname: front, networks: {default: {aliases: [www]}}, labels: {team: x},
  deploy: {replicas: 2, placement: {constraints: [node.hostname == m1]}},
  pre_start: [{command: [migrate], environment: {B: "3"}}, {image: tools, user: root, command: [chown], volumes: ["other:/data"]}]}}
volumes: {data: , other: `, map[string]string{
		first + app + "image": `"a"`, first + app + "args": `["migrate"]`, first + app + "user": `"7"`,
		first + app + "env.A": `"1"`, first + app + "env.B": `"3"`, first + app + "mounts.data.volume": `"data"`,
		first + app + "mounts.files.volume": `"files"`, first + "spec.completions": "1", first + "spec.dependsOn": `["deployment/p/db"]`,
		first + api.Child("spec.require", "node.hostname"): `"m1"`,

		second + app + "image": `"tools"`, second + app + "user": `"root"`, second + app + "mounts.data.volume": `"other"`,
		second + "spec.dependsOn":       `["deployment/p/db","job/p/a-pre-start-1"]`,
		"Deployment/a spec.dependsOn":   `["deployment/p/db","job/p/a-pre-start-1","job/p/a-pre-start-2"]`,
		"Deployment/a spec.whenStarted": `["deployment/p/db"]`, "Deployment/a " + app + "env.B": `"2"`,
		"Service/www spec.select.compose-service": `"a"`, "Service/front spec.select.compose-service": `"a"`,
	})
	if job := fmt.Sprint(p.Objects[api.Key{Kind: "Job", Namespace: "p", Name: "a-pre-start-1"}]); strings.Contains(job, "team") {
		t.Errorf("the job has a label of its service: %s", job)
	}
	if len(p.Omitted) > 0 {
		t.Errorf("it omits %q", p.Omitted)
	}
}

func TestAPreStartHookForEachReplicaBecomesAnInitContainer(t *testing.T) {
	const init = "Deployment/a spec.containers.pre-start-02."
	p := converts(t, `a: {image: a, restart: always, volumes: ["/cache", "data:/data"], pre_start: [{command: [once], per_replica: false},
  {command: [fill], per_replica: true, dns: [192.0.2.1]}, {image: b, per_replica: "true", volumes: ["other:/data:ro"]}]}}
volumes: {data: , other: `, map[string]string{
		init + "role": `"init"`, init + "args": `["fill"]`, init + "mounts.cache.path": `"/cache"`, init + "mounts.data.volume": `"data"`,
		"Deployment/a spec.containers.pre-start-03.mounts.data.volume": `"other"`, "Deployment/a spec.dependsOn": `["job/p/a-pre-start-1"]`,
	})
	if keys := fmt.Sprint(p.Keys()); strings.Contains(keys, "start-2") || strings.Contains(keys, "start-3") {
		t.Errorf("the objects are %s, want none for the init containers", keys)
	}
	omitted := fmt.Sprint(p.Omitted)
	if len(p.Omitted) != 2 || !strings.Contains(omitted, "a.pre_start.dns") || !strings.Contains(omitted, "the volume at /cache") {
		t.Errorf("it omits %s, want the hook's dns, and the job's view of /cache", omitted)
	}
}

func TestAPreStartHookHasTheBuildAndTheSecretsOfItsService(t *testing.T) {
	p, err := read(t, `a: {build: ., pull_policy: build, env_file: .env.live, environment: {URL: "db://${DB_PASSWORD}"},
  pre_start: [{command: [migrate, "${DB_PASSWORD}"], environment: {OWN: "x${DB_PASSWORD}"}},
    {command: "x ${DB_PASSWORD}", per_replica: true}]}`,
		Options{Build: build, Environment: []string{"DB_PASSWORD=a-very-long-password"}})
	if err != nil {
		t.Fatal(err)
	}

	job := p.Objects[api.Key{Kind: "Job", Namespace: "p", Name: "a-pre-start-1"}]
	service := p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}]
	for _, path := range []string{"image", "env.URL", "env.A"} {
		if want := service[app+path]; want == "" || job[app+path] != want || service["spec.containers.pre-start-02."+path] != want {
			t.Errorf("%s differs between %v and %v", path, job, service)
		}
	}
	ref := referenceTo("DB_PASSWORD")
	if job.String(app+"env.OWN") != "x"+ref || job[app+"args"] != api.List("migrate", ref) {
		t.Errorf("the job is %v, want references to the password", job)
	}
	if all := fmt.Sprint(job, service); strings.Contains(all, "very-long") || strings.Contains(all, "origin") || len(p.Omitted) > 0 {
		t.Errorf("the specs are %s, and it omits %q", all, p.Omitted)
	}
}

func TestAPreStartHookRunsOnlyForAServiceThatStarts(t *testing.T) {
	for settings, o := range map[string]Options{
		"profiles: [off]": {}, "scale: 0": {}, "deploy: {replicas: 0}": {}, "user: root": {Without: []string{"a"}},
	} {
		p, err := read(t, `b: {image: b}, a: {image: a, pre_start: [{command: [x]}], `+settings+`}`, o)
		if err != nil || strings.Contains(fmt.Sprint(p.Keys()), "pre-start") {
			t.Errorf("%s: got %v, %v", settings, p, err)
		}
	}
}

func TestThePreStartHookOfAProxyIsNoSecondProxy(t *testing.T) {
	p := converts(t, "a: {image: a, labels: {traefik.http.routers.a.rule: 'Host(`a.example.com`)', "+
		`traefik.http.services.a.loadbalancer.server.port: "80"}, pre_start: [{command: [x]}]},
  proxy: {image: traefik, profiles: [off], ports: ["80:80"], command: [--providers.docker, "--entrypoints.web.address=:80"],
    pre_start: [{entrypoint: [chmod], command: ["600", /acme.json]}]}`, nil)
	if keys := fmt.Sprint(p.Keys()); strings.Count(keys, "site/") != 1 {
		t.Errorf("the objects are %s, want one site; it omits %q", keys, p.Omitted)
	}
}

func TestPreStartHooksThatCantRunAreRefused(t *testing.T) {
	for services, want := range map[string]string{
		`a: {image: a, pre_start: [{per_replica: true}, {command: [x]}]}`:       "write them last",
		`a: {image: a, pre_start: [{command: [x]}]}, a-pre-start-1: {image: a}`: "rename that",
		`a: {image: a, pre_start: [{security_opt: ["seccomp=own.json"]}]}`:      "a-pre-start-1.security_opt",
	} {
		if _, err := read(t, services, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", services, err, want)
		}
	}
}

func TestPreStartHooksInTheNetworkOfAnotherServiceAreLeftOut(t *testing.T) {
	for _, settings := range []string{
		`network_mode: "service:vpn", pre_start: [{command: [x]}]`,
		`network_mode: "service:vpn", pre_start: [{command: [x]}, {command: [y], per_replica: true}]`,
		`network_mode: "service:vpn", pre_start: [{command: [x], network_mode: host}]`,
		`pre_start: [{command: [x]}, {command: [y], network_mode: "service:vpn"}]`,
		`pre_start: [{command: [x], network_mode: "service:vpn", per_replica: true}]`,
	} {
		t.Run(settings, func(t *testing.T) {
			services := `vpn: {image: v}, a: {image: a, ` + settings + `}`
			p := converts(t, services, nil)
			if len(p.Omitted) != 1 || !strings.HasPrefix(p.Omitted[0], "services.a.pre_start: ") {
				t.Errorf("it omits %q, want one line for the hooks", p.Omitted)
			}
			if objects := fmt.Sprint(p.Objects); strings.Contains(objects, "pre-start") {
				t.Errorf("the objects have a hook: %s", objects)
			}

			p, err := read(t, services, Options{Without: []string{"a"}})
			if err != nil || len(p.Omitted) > 0 {
				t.Errorf("without the service, got %v, %v; want no line", p, err)
			}
		})
	}
}

func TestThePreStartHooksOfAHostAndOfAJobRunBeforeThem(t *testing.T) {
	const hooks = `pre_start: [{command: [x]}, {command: [y], per_replica: true}]`
	const guest = `vpn: {image: v, ` + hooks + `}, a: {image: a, network_mode: "service:vpn"`
	const role = " spec.containers.pre-start-02.role"

	for services, want := range map[string]map[string]string{
		guest + `}`: {"Deployment/vpn spec.dependsOn": `["job/p/vpn-pre-start-1"]`, "Deployment/vpn" + role: `"init"`},
		guest + `, depends_on: {vpn: {condition: service_healthy}}}`: { // a sidecar starts before the init containers
			"Deployment/vpn spec.dependsOn": `["job/p/vpn-pre-start-1","job/p/vpn-pre-start-2"]`, "Deployment/vpn" + role: "",
		},
		`a: {image: a, restart: "no", ` + hooks + `}`:        {"Job/a spec.dependsOn": `["job/p/a-pre-start-1"]`, "Job/a" + role: `"init"`},
		`a: {image: a, x-schedule: "@daily", ` + hooks + `}`: {"Job/a spec.dependsOn": "", "Job/a" + role: `"init"`},
	} {
		converts(t, services, want)
		if _, err := read(t, services+`, b: {image: b}`, Options{Without: []string{"a"}}); err != nil {
			t.Errorf("%s, without a: %v", services, err)
		}
	}
}

func TestAPreStartHookWithoutANetworkGetsNone(t *testing.T) {
	const hooks = `[{command: [x], network_mode: none}, {command: [x], network_mode: none, per_replica: true}]`
	converts(t, `a: {image: a, networks: [default], pre_start: `+hooks+`}`, map[string]string{
		"Job/a-pre-start-1 " + app + "security.noNetwork":              "true",
		"Deployment/a spec.containers.pre-start-02.security.noNetwork": "true", "Deployment/a " + app + "security.noNetwork": "",
	})
}
