package compose

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

// converts checks fields of a project's objects. The keys of want are "KIND/NAME PATH", and "" means that it is absent.
func converts(t *testing.T, services string, want map[string]string) *Project {
	t.Helper()
	p, err := read(t, services, Options{})
	if err != nil {
		t.Fatal(err)
	}

	for at, value := range want {
		object, path, _ := strings.Cut(at, " ")
		kind, name, _ := strings.Cut(object, "/")
		if got := p.Objects[api.Key{Kind: kind, Namespace: "p", Name: name}][path]; got != value {
			t.Errorf("%s is %s, want %s", at, got, value)
		}
	}
	return p
}

// onNetwork returns a service with a published port, on a network with some settings.
func onNetwork(settings string) string {
	return "a: {image: a, networks: [n], ports: ['9090:80', '0.0.0.0:9091:81']}}\nnetworks: {n: {" + settings + "}"
}

func onBridge(option string) string { return onNetwork("driver_opts: {" + bridgeOption + option + "}") }

func TestSettingsThatIsolateAreRefusedWithoutACounterpart(t *testing.T) {
	for services, want := range map[string]string{
		`a: {image: a, network_mode: "container:vpn"}`:                             "a.network_mode: container:vpn has no counterpart",
		`a: {image: a, security_opt: ["seccomp=strict.json"]}`:                     "a.security_opt: seccomp=strict.json has no",
		`a: {image: a, security_opt: ["apparmor:strict"]}`:                         "a.security_opt: apparmor:strict has no",
		`a: {image: a, runtime: sysbox-runc}`:                                      "a.runtime: sysbox-runc has no",
		`a: {image: a, userns_mode: auto}`:                                         "a.userns_mode: auto has no",
		`a: {image: a, sysctls: {net.ipv6.conf.all.disable_ipv6: 1}}`:              "without this protection",
		onNetwork(`driver: "null"`):                                                "write `network_mode: none`",
		onNetwork(`external: true, name: none`):                                    "write `network_mode: none`",
		onNetwork(`driver_opts: {encrypted: ""}`):                                  "n is encrypted",
		onBridge(`enable_icc: "0"`):                                                "keeps its own members apart",
		onBridge(`enable_ip_masquerade: "false"`):                                  "without this protection",
		onBridge(`inhibit_ipv4: "true"`):                                           "without this protection",
		onBridge(`gateway_mode_ipv4: isolated`):                                    "without this protection",
		`a: {image: a, extra_hosts: {b: "fe80::1%x\n192.0.2.1 c"}}`:                "is neither an IP address",
		`a: {image: a, deploy: {placement: {constraints: ["node.role==worker"]}}}`: "node.role==worker has no",
	} {
		if _, err := read(t, services, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", services, err, want)
		}
	}
}

func TestUnconfinedIsLeftOutUnlessPrivilegesImplyIt(t *testing.T) {
	for settings, want := range map[string]bool{
		"cap_add: [NET_ADMIN]": true, "cap_add: [CAP_SYS_ADMIN]": false, "privileged: true": false, "pid: host": false,
	} {
		p := converts(t, `a: {image: a, security_opt: ["apparmor=unconfined"], `+settings+`}`, nil)
		if got := strings.Contains(strings.Join(p.Omitted, "\n"), "apparmor=unconfined has no counterpart"); got != want {
			t.Errorf("with %s, left out: %q", settings, p.Omitted)
		}
	}
}

const vpn = `vpn: {image: vpn, ports: ["80:8080"], volumes: [/cache]}, `

func TestServiceJoinsThePodWhoseNetworkItShares(t *testing.T) {
	p := converts(t, vpn+`db: {image: db}, web: {image: web, depends_on: [app]},
  app: {image: app, network_mode: "service:vpn", expose: [8080], volumes: [/cache], stop_grace_period: 1m,
    depends_on: {vpn: {condition: service_healthy}, db: {condition: service_healthy}}}`, map[string]string{
		"Deployment/vpn spec.containers.app.role":               `"sidecar"`,
		"Deployment/vpn spec.containers.shared-app.image":       `"app"`,
		"Deployment/vpn spec.containers.shared-app.ports.p8080": "",
		"Deployment/vpn spec.volumes.cache.type":                `"directory"`,
		"Deployment/vpn spec.volumes.app-cache.type":            `"directory"`,
		"Deployment/vpn spec.dependsOn":                         `["deployment/p/db"]`,
		"Deployment/vpn spec.stop.grace":                        api.Duration(60e9),
		"Deployment/app spec.containers.app.image":              "",
		"Service/app spec.select.compose-service":               `"vpn"`,
	})
	if web := fmt.Sprint(p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "web"}]); !strings.Contains(web, "deployment/p/vpn") {
		t.Errorf("web does not wait for the shared pod: %s", web)
	}

	for name, want := range map[string]string{"vpn": "vpn app", "app": "vpn shared-app", "db": "db ", "other": " "} {
		key, container := SharedPod(t.Context(), listing(p.Objects), api.Key{Kind: "Deployment", Namespace: "p", Name: name})
		if got := key.Name + " " + container; got != want {
			t.Errorf("%s is found as %q, want %q", name, got, want)
		}
	}
}

// listing is a cluster that lists all objects of a kind.
type listing map[api.Key]api.Fields

func (l listing) Get(_ context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	all := &apiv1.GetResponse{}
	for key, f := range l {
		if key.Kind == r.GetKind() {
			all.Objects = append(all.Objects, &apiv1.Object{Key: &apiv1.Key{Name: key.Name}, Fields: f})
		}
	}
	return all, nil
}

func TestServicesThatCannotShareAPodAreRefused(t *testing.T) {
	const guest = `a: {image: a, network_mode: "service:vpn", `
	for services, want := range map[string]string{
		guest + `pid: host}`:                                           "both need the same pid",
		guest + `scale: 2}`:                                            "both need the same deploy.replicas",
		guest + `deploy: {mode: replicated-job}}`:                      "one of them is a job",
		guest + `depends_on: [db]}, db: {image: a, depends_on: [vpn]}`: "can't wait for db",
	} {
		if _, err := read(t, vpn+services, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", services, err, want)
		}
	}

	if _, err := read(t, vpn+guest+"}", Options{Without: []string{"vpn"}}); err == nil {
		t.Error("a service runs without the one whose network it shares")
	}
}

func TestSharedPodGetsBuiltImages(t *testing.T) {
	p, err := read(t, vpn+`a: {build: ., network_mode: "service:vpn"}`, Options{Build: func(context.Context, Build) (string, error) {
		return "built", nil
	}})
	if err != nil || p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "vpn"}].String("spec.containers.a.image") != "built" {
		t.Errorf("got %v, %v", p, err)
	}
}

func TestNetworksBecomeAllowsIfTheyKeepServicesApart(t *testing.T) {
	const rest = ", app: {image: a, networks: [front, back]}, db: {image: a, networks: [back]}}\nnetworks: {front: {}, back: {}"
	converts(t, `web: {image: a, networks: [front], ports: ["80:8080"]}`+rest, map[string]string{
		"Allow/network-back spec.from.labels.compose-network-back": `"member"`,
		"Allow/network-back spec.to.labels.compose-network-back":   `"member"`,
		"Deployment/app spec.labels.compose-network-back":          `"member"`,
		"Deployment/web spec.labels.compose-network-back":          "",
		"Allow/clients-web spec.from.namespace":                    `"*"`,
		"Allow/clients-web spec.ports.tcp-8080.port":               "8080",
		"Allow/clients-db spec.from.namespace":                     "",
	})
	converts(t, `web: {image: a, networks: [front, back]}`+rest, map[string]string{
		"Allow/network-back spec.to.labels.compose-network-back": "",
	})
}

func TestConstraintsOnHostNames(t *testing.T) {
	converts(t, `a: {image: a, deploy: {placement: {constraints: ["node.hostname == M2.example.com", "node.role == manager"]}}},
  b: {image: a, deploy: {placement: {constraints: ["node.hostname!=m1", "node.hostname != m2", "node.labels.zone != dmz"]}}}`,
		map[string]string{
			`Deployment/a spec.require."node.hostname"`: `"m2"`,
			`Deployment/b spec.exclude."node.hostname"`: `["m1","m2"]`,
			`Deployment/b spec.exclude.zone`:            `["dmz"]`,
		})
}

func TestSecretGetsTheModeAndOwnerThatItAsksFor(t *testing.T) {
	converts(t, "a: {image: a, secrets: [{source: k, uid: '70', gid: '71', mode: 0400}]}}\nsecrets: {k: {file: tls.key}",
		map[string]string{"Deployment/a " + app + "mounts.run-secrets-k.attributes": `["0400 70:71 tls.key"]`})
}

func TestVolumesThatDifferFromDockersGetANote(t *testing.T) {
	p := converts(t, `a: {image: a, volumes: ["library:/l", "own:/o", "../media:/m", "./consume:/c"]}}`+
		"\nvolumes: {own: {}, library: {name: family}", nil)

	notes := strings.Join(p.Notes, "\n")
	for _, want := range []string{"volumes.library becomes volume/p/family", "../media becomes a volume of this", "consume has no files"} {
		if !strings.Contains(notes, want) || strings.Contains(notes, "volumes.own") {
			t.Errorf("want %q in:\n%s", want, notes)
		}
	}
}

func TestOnlyAPathThatIsWrittenAsAbsoluteIsTheMachines(t *testing.T) {
	dir := t.TempDir()
	conf := filepath.Join(dir, "conf")
	for name, content := range map[string]string{
		"conf":          "a",
		"included.yaml": `services: {c: {image: a, volumes: ["./conf:/c:ro"]}}`,
		"compose.yaml": fmt.Sprintf(`{include: [included.yaml], services: {
  a: {image: a, environment: {DIR: %q}, volumes: ["./conf:/c:ro"]}, b: {image: a, volumes: ["%[1]s:/c:ro"]}}}`, conf),
	} {
		os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644)
	}

	p, err := Read(t.Context(), Options{Files: []string{filepath.Join(dir, "compose.yaml")}, Name: "p"})
	if err != nil {
		t.Fatal(err)
	}
	for service, want := range map[string]string{"a": "", "b": conf, "c": ""} {
		if got := p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: service}].String(app + "mounts.c.machine"); got != want {
			t.Errorf("%s mounts %q of the machine, want %q", service, got, want)
		}
	}
}

func TestServiceIsEitherAJobOrADeployment(t *testing.T) {
	files := map[string]string{"Deployment": `a: {image: a, restart: always}`, "Job": `a: {image: a, restart: "no"}`}
	for former, now := range map[string]string{"Deployment": "Job", "Job": "Deployment"} {
		first, _ := cluster{}.plan(t, files[former], Options{})
		p, err := read(t, files[now], Options{})
		if err != nil {
			t.Fatal(err)
		}

		gone, err := p.Track(t.Context(), cluster(first.Objects), false)
		if err != nil || len(gone) != 1 || gone[0].Kind != former {
			t.Errorf("from %s to %s: deletes %v, %v", former, now, gone, err)
		}
	}
}

func TestServiceThatJoinsAPodLeavesItsOwn(t *testing.T) {
	for _, former := range []string{`a: {image: a, volumes: [/state]}`, `a: {image: a, restart: "no"}`} {
		first, _ := cluster{}.plan(t, vpn+former+", b: {image: b}", Options{})
		p, err := read(t, vpn+`a: {image: a, volumes: [/state], network_mode: "service:vpn"}`, Options{})
		if err != nil {
			t.Fatal(err)
		}

		gone, err := p.Track(t.Context(), cluster(first.Objects), false)
		if err != nil || len(gone) != 1 || gone[0].Name != "a" || gone[0].Kind == "Service" {
			t.Fatalf("%s: deletes %v, %v", former, gone, err)
		}
		notes := strings.Join(p.Notes, "\n")
		if !strings.Contains(notes, gone[0].String()+" is deleted") || strings.Contains(notes, gone[0].String()+" is no longer") ||
			strings.Contains(notes, "/state begins empty") != strings.Contains(former, "/state") {
			t.Errorf("%s: the notes are\n%s", former, notes)
		}
	}
}

func TestRangeIsOpenInASeparatedProject(t *testing.T) {
	converts(t, `a: {image: a, networks: [x], ports: ["80:80", "81:81", "10000-12000:20000-22000/udp"]}, b: {image: b, networks: [y]}}
networks: {x: {}, y: {}`, map[string]string{
		"Allow/clients-a spec.ports.udp-20000.lastPort": "22000",
		"Allow/clients-a spec.ports.udp-20001.port":     "",
		"Allow/clients-a spec.ports.tcp-80.lastPort":    "",
		"Allow/clients-a spec.ports.tcp-81.port":        "81",
	})
}

func TestAServiceWithOnlyInternalNetworksReachesNothingOutside(t *testing.T) {
	p := converts(t, `db: {image: a, networks: [n], ports: ["81:81"]}, web: {image: a, networks: [n, default], ports: ["80:80"]}}
networks: {n: {internal: true, driver_opts: {`+bridgeOption+`gateway_mode_ipv4: isolated}}`, map[string]string{
		"Allow/internal-networks spec.from.labels.compose-internal": `"member"`,
		"Deployment/db spec.labels.compose-internal":                `"member"`,
		"Deployment/web spec.labels.compose-internal":               "",
		"Deployment/db spec.containers.app.hostPorts.p81":           "",
		"Deployment/web spec.containers.app.hostPorts.p80":          "80",
	})

	// An older peer then refuses the project. Without the field, the Allow would mean something else.
	_, err := p.Track(t.Context(), oneMachine{"status.version": `"1"`}, false)
	if allow := p.Objects[api.Key{Kind: "Allow", Namespace: "p", Name: "internal-networks"}]; err != nil || allow["spec.to.outside"] != "[]" {
		t.Errorf("got %v, %v", allow, err)
	}
}

func TestSettingsThatNameTheDefaultsAreAccepted(t *testing.T) {
	p := converts(t, `a: {image: a, runtime: io.containerd.runc.v2, security_opt: ["apparmor=docker-default", "seccomp=builtin"],
  deploy: {placement: {constraints: ["node.role != worker", "node.platform.os != windows", "node.platform.os == Linux"]}}}`, nil)
	if len(p.Omitted) > 0 {
		t.Errorf("left out: %q", p.Omitted)
	}
}
