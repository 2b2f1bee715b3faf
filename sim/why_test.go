package sim

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

func keyOf(t *testing.T, text string) api.Key {
	t.Helper()
	key, err := kinds.Catalog().ParseKey(text)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// why returns a machine's answer as text: the cause, and each finding with its severity and code.
func (s scenario) why(at *machine, object string, observed ...finding.Finding) string {
	s.t.Helper()
	if s.violation != nil {
		s.t.Fatal(s.violation)
	}
	a, ok := explain.New(at.core, explain.Input{Now: at.clock(), Observed: observed}).Why(keyOf(s.t, object))
	if !ok {
		s.t.Fatalf("%s does not exist", object)
	}

	text := fmt.Sprintf("%s: %s. %s\n", a.Verdict, a.Cause.Sentence, a.Cause.Remedy.Text)
	for _, f := range a.Findings {
		text += fmt.Sprintf("%s %s: %s. %s\n", f.Severity, f.Code, f.Sentence, f.Remedy.Text)
	}
	return text
}

// says checks that an answer has all the parts. One that begins with "!" must be missing.
func says(t *testing.T, answer string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if text, absent := strings.CutPrefix(part, "!"); strings.Contains(answer, text) == absent {
			t.Errorf("want %q in:\n%s", part, answer)
		}
	}
}

const (
	webContainers = `containers: {app: {image: "localhost/hello:1", ports: {http: 8080}}}`
	web           = "{kind: Deployment, name: web, spec: {labels: {app: web}, " + webContainers + "}}\n---\n"
	webSite       = `{kind: Site, name: shop, spec: {hosts: [shop.test], to: "web:http"}}` + "\n---\n"
	webService    = "{kind: Service, name: front, spec: {select: {app: web}}}\n---\n"
	webClient     = "{kind: Deployment, name: client, spec: {labels: {app: client}, dependsOn: [deployment/web], " + plain + "}}\n---\n"
)

func TestWhatServesHasNoFindings(t *testing.T) {
	s := newScenario(t, 3, web+webSite+webService+webClient+failing+"{kind: Pod, name: db, spec: {"+mounting+"}}")
	s.runFor(time.Minute)
	for _, o := range s.machines[1].core.List("") {
		if list := s.machines[1].explainer().Findings(o.Object.Key); len(list) > 0 {
			t.Errorf("%s: %+v", o.Object.Key, list)
		}
	}
}

// whyCase is a set of specs, and the parts of the answer about one object a minute later.
type whyCase struct {
	specs, object string
	want          []string
}

func checkAnswers(t *testing.T, cases map[string]whyCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 3, c.specs)
			s.runFor(time.Minute)
			says(t, s.why(s.machines[1], c.object), c.want...)
		})
	}
}

func TestWhyOfSpecsThatDoNotServe(t *testing.T) {
	replace := strings.NewReplacer
	checkAnswers(t, map[string]whyCase{
		"a misspelt selector": {web + replace("app: web", "app: wbe").Replace(webService), "service/front",
			[]string{"critical NoPodSelected", "the nearest label that exists is app=web"}},
		"a service of pods that can't start": {replace("hello", "missing").Replace(web) + webService, "service/front",
			[]string{"critical NoReadyPod", "localhost/missing:1", "peer image load"}},
		"a site of pods that can't start": {replace("hello", "missing").Replace(web) + webSite, "site/shop",
			[]string{"critical RouteDown", "localhost/missing:1"}},
		"a site of no replicas": {replace("labels:", "replicas: 0, labels:").Replace(web) + webSite, "site/shop",
			[]string{"critical RouteDown", "scaled to 0", "peer scale deployment/web 1"}},
		"a site of a missing port": {web + replace("web:http", "web:www").Replace(webSite), "site/shop",
			[]string{"blocked", "add port www to deployment/web", "!Create the deployment"}},
		"an Allow hides a site's pods": {web + webSite + "{kind: Allow, name: inner, spec: {to: {labels: {app: web}}}}", "site/shop",
			[]string{"warning NotAllowed", "allow/inner", "port 8080"}},
		"an Allow admits a site": {web + webSite + `{kind: Allow, name: open, spec: {from: {namespace: "*"}}}`, "site/shop",
			[]string{"!NotAllowed"}},
		"an Allow hides a dependency": {web + webClient + "{kind: Allow, name: inner, spec: {from: {labels: {app: web}}}}", "deployment/client",
			[]string{"warning NotAllowed", "deployment/client requires deployment/web"}},
		"an Allow for nobody": {web + "{kind: Allow, name: inner, spec: {to: {labels: {app: wev}}}}", "allow/inner",
			[]string{"warning AllowUnused", "app=web"}},
		"a service of a job and of pods that can't start": {replace("hello", "missing").Replace(web) + webService +
			"{kind: Job, name: j, spec: {manual: true, labels: {app: web}, " + plain + "}}", "service/front", []string{"critical NoReadyPod"}},
		"a service of a job": {webService + "{kind: Job, name: j, spec: {manual: true, labels: {app: web}, " + plain + "}}", "service/front",
			[]string{"!critical"}},
		"a service takes a deployment's name": {web + "{kind: Service, name: web, spec: {select: {app: old}}}", "deployment/web",
			[]string{"warning NameShadowed", "peer delete service/web"}},
		"an Allow for the wrong port": {web + webClient +
			"{kind: Allow, name: a, spec: {from: {labels: {app: client}}, to: {labels: {app: web}}, ports: {p: {port: 5432}}}}", "deployment/client",
			[]string{"warning", "allow/a permits port 5432, but the pods that it leads to declare only 8080"}},
		"an Allow for the right port": {web + webClient +
			"{kind: Allow, name: a, spec: {from: {labels: {app: client}}, to: {labels: {app: web}}, ports: {p: {port: 8080}}}}", "deployment/client",
			[]string{"!warning"}},
		"a requirement without its namespace": {replace("name: ", "namespace: shop, name: ").Replace(web + webClient), "deployment/shop/client",
			[]string{"If you mean deployment/shop/web"}},
		"an entry of extraHosts hides a deployment": {
			web + `{kind: Pod, name: p, spec: {extraHosts: {web: [192.0.2.9]}, ` + plain + "}}", "pod/p",
			[]string{"notice NameHidden", "sends web to 192.0.2.9, and not to deployment/web"}},
		"a manual job that nobody has run": {`{kind: Job, name: j, spec: {manual: true, ` + plain + "}}\n---\n" +
			`{kind: Pod, name: p, spec: {dependsOn: [job/j], ` + plain + "}}", "pod/p", []string{"peer job run job/j"}},
		"a crash of a program without capabilities": {
			`{kind: Pod, name: p, spec: {containers: {app: {image: "localhost/crash:1", security: {drop: [ALL]}}}}}`, "pod/p",
			[]string{`the cause may be spec.containers.app.security.drop: ["ALL"]`}},
		"another site takes a host of a wildcard": {
			web + webSite + `{kind: Site, name: all, spec: {hosts: ["*.test"], to: "web:http"}}`, "site/all",
			[]string{"notice HostElsewhere", "requests for shop.test go to site/shop"}},
		"a backup without a schedule": {
			`{kind: Pod, name: db, spec: {volumes: {d: {backup: {to: /backups, secret: b}}}, ` +
				`containers: {app: {image: "localhost/hello:1", mounts: {d: {path: /d}}}}}}`, "volume/db-d",
			[]string{"no schedule that would make one", "!Wait for its schedule"}},
		"a schedule that is ignored": {`{kind: Job, name: j, spec: {manual: true, schedule: "* * * * *", ` + plain + "}}", "job/j",
			[]string{"notice ScheduleIgnored"}},
		"a scaling loop that never reports": {replace("labels:", "scaling: auto, labels:").Replace(web), "deployment/web",
			[]string{"notice ReplicasUnused", "the loop auto of its spec.scaling has set no number"}},
		"volumes of pods that fit nowhere": {`{kind: Deployment, name: db, spec: {volumes: {d: {type: directory}}, containers: {app: ` +
			`{image: "localhost/hello:1", resources: {memory: 900Gi}, mounts: {d: {path: /d}}}}}}`, "deployment/db",
			[]string{"Reduce the requirements", "!volume restore"}},
	})
}

func TestWhyOfMistakesWithConfigs(t *testing.T) {
	const configured = `{kind: Pod, name: p, spec: {containers: {app: {image: "localhost/hello:1", env: {A: "${config/app:a}"}}}}}`
	checkAnswers(t, map[string]whyCase{
		"a reference in a mounted config": {`{kind: Config, name: c, spec: {files: {app.ini: "pw=${secret/db:password}"}}}` + "\n---\n" +
			`{kind: Pod, name: p, spec: {containers: {app: {image: "localhost/missing:1", mounts: {c: {path: /c, config: c}}}}}}`, "pod/p",
			[]string{"notice ReferenceInFile", "the file app.ini of config/c refers to secret/db"}},
		"a config of another namespace": {`{kind: Config, name: app, namespace: shop, spec: {values: {a: b}}}` + "\n---\n" + configured, "pod/p",
			[]string{"config/shop/app is in another namespace"}},
		"a misspelt value": {`{kind: Config, name: app, spec: {values: {A: b}, files: {c.ini: d}}}` + "\n---\n" + configured, "pod/p",
			[]string{`has no value "a"; it has A and c.ini`}},
		"a volume with a longer name": {
			"{kind: Volume, name: shop-uploads, spec: {}}\n---\n{kind: Volume, name: load, spec: {}}\n---\n" +
				`{kind: Pod, name: p, spec: {containers: {app: {image: "localhost/hello:1", mounts: {u: {path: /u, volume: uploads}}}}}}`, "pod/p",
			[]string{"If the data is in volume/shop-uploads, correct the name"}},
		"a misspelt config": {`{kind: Config, name: apps, spec: {values: {a: b}}}` + "\n---\n" + configured, "pod/p",
			[]string{"the nearest name that exists is apps"}},
	})
}

func TestWhyNamesRunsThatAreAlwaysReplaced(t *testing.T) {
	s := newScenario(t, 3, `{kind: Job, name: j, spec: {schedule: "* * * * *", overlap: replace, `+plain+"}}")
	s.runFor(90 * time.Second)
	says(t, s.why(s.machines[1], "job/j"), "!RunsReplaced")
	s.runFor(3 * time.Minute)
	says(t, s.why(s.machines[1], "job/j"), "warning RunsReplaced", "spec.overlap: replace")
}

func TestWhyNamesWhoStoppedOrDeletedWhatIsNeeded(t *testing.T) {
	s := newScenario(t, 3, web+webSite+webService+webClient)
	m, key := s.machines[1], keyOf(t, "deployment/web")

	s.write(m, peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{"lifecycle.target": api.Str(api.TargetStopped)}})
	for object, lead := range map[string]string{
		"site/shop": "critical RouteDown", "service/front": "critical NoPodSelected", "deployment/client": "warning RequirementDown",
	} {
		says(t, s.why(m, object), lead, "deployment/web is stopped; user:alice set that target", "`peer start deployment/web`")
	}

	s.write(m, peer.Edit{Kind: peer.EditDelete, Key: key})
	for _, object := range []string{"site/shop", "deployment/client"} {
		says(t, s.why(m, object), "user:alice deleted deployment/web", "`peer rollback deployment/web`")
	}
}

func TestWhatAMachineObservesCountsForTheObjectsAbove(t *testing.T) {
	s := newScenario(t, 3, strings.Replace(web, "labels:", "replicas: 2, labels:", 1)+webSite)
	m := s.machines[0]
	var closed []finding.Finding
	for _, p := range m.core.List("Pod") {
		closed = append(closed, finding.Finding{
			Object: p.Object.Key, Machine: p.Kind.MachineOf(p.Object), Code: "PortClosed", Severity: finding.Critical,
			Sentence: p.Object.Key.String() + " is deaf",
		})
	}

	says(t, s.why(m, "site/shop", closed[0]), "warning PortClosed", "!critical")
	says(t, s.why(m, "site/shop", closed...), "critical PortClosed")

	closed[0].Machine = "another"
	says(t, s.why(m, "site/shop", closed[0]), "!PortClosed")
}

func TestWhyNamesASkippedRun(t *testing.T) {
	s := newScenario(t, 3, `{kind: Job, name: j, spec: {schedule: "* * * * *", containers: {app: {image: "localhost/missing:1"}}}}`)
	s.runFor(3 * time.Minute)
	says(t, s.why(s.machines[0], "job/j"), "notice RunSkipped", "has not ended")
}

func TestWhyNamesTheConditionThatAFailoverWaitsFor(t *testing.T) {
	s := newScenario(t, 5, strings.Replace(failing, "onLoss", "grace: 5m, onLoss", 1)+"{kind: Pod, name: db, spec: {"+mounting+"}}")
	s.runFor(time.Minute)
	home := s.hosts()[0]
	copied := volumeOn(home).Status.Strings("status.copied")[0]

	home.cutPower()
	s.runFor(30 * time.Second)
	says(t, s.why(s.other(home), "volume/data"), "it fails over after its grace of 5m0s")

	for _, m := range s.running() {
		if m.name == copied {
			m.cutPower()
		}
	}
	s.runFor(30 * time.Second)
	says(t, s.why(s.other(home), "volume/data"), "no reachable machine has a copy of volume/data")
}

// A kind that a later release adds needs nothing but its declaration to be explained.
func TestWhyOfAnAddedKind(t *testing.T) {
	greeting := lifecycle.Kind{
		Table: api.Table{Name: "Greeting", Plural: "greetings", Namespaced: true, Fields: []api.Field{
			{Path: "spec.to", Type: api.TypeString, Doc: "Who is greeted."},
			{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady}, Doc: "The target."},
		}},
		Targets: []lifecycle.Target{{Name: api.TargetReady, Goal: true, Doc: "The greeting is written."}},
		Explainer: lifecycle.Explainer{Findings: func(_ *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
			return []finding.Finding{{
				Code: "Unheard", Severity: finding.Warning, Sentence: of.Object.Fields.String("spec.to") + " is not listening",
				Remedy: finding.Run("Run %s.", "peer edit "+of.Object.Key.String()),
			}}
		}},
	}
	all, catalog := kinds.All, kinds.Catalog
	t.Cleanup(func() { kinds.All, kinds.Catalog = all, catalog })
	kinds.All = func() []lifecycle.Kind { return append(all(), greeting) }
	kinds.Catalog = sync.OnceValue(kinds.NewCatalog)

	s := newScenario(t, 3, "{kind: Greeting, name: x, spec: {to: Alice}}")
	says(t, s.why(s.machines[2], "greeting/x"), "warning Unheard: Alice is not listening. Run `peer edit greeting/x`.")
}

func TestWhyNamesDataThatAnEditLeftBehind(t *testing.T) {
	const db = `{kind: Deployment, name: db, spec: {replicas: 2, replicates: true, unavailable: 1, volumes: {data: {type: directory}}, ` +
		`containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /d}}}}}}`
	s := newScenario(t, 3, db)
	m := s.machines[0]

	one := strings.Replace(db, "replicas: 2", "replicas: 1", 1)
	s.apply(m, one)
	says(t, s.why(m, "deployment/db"), "!DataLeftBehind")

	data := keyOf(t, "volume/db-0-data")
	v, _ := m.core.See(data)
	full := finding.Finding{Object: data, Machine: v.Kind.MachineOf(v.Object), Code: "Full", Severity: finding.Warning, Sentence: "it is full"}
	says(t, s.why(m, "deployment/db", full), "warning Full")

	s.apply(m, strings.ReplaceAll(one, "data:", "files:"))
	s.runFor(time.Minute)
	says(t, s.why(m, "deployment/db"), "warning DataLeftBehind: volume/db-0-files began empty", "volume/db-0-data")
}

func TestDroppingAVolumeIsNoRename(t *testing.T) {
	const db = `{kind: Deployment, name: db, spec: {replicas: 1, replicates: true, unavailable: 1, ` +
		`volumes: {data: {type: directory}, cache: {type: directory}}, ` + plain + `}}`
	s := newScenario(t, 3, db)
	m, two := s.machines[0], strings.Replace(db, "replicas: 1", "replicas: 2", 1)
	s.apply(m, two)
	s.apply(m, strings.Replace(two, ", cache: {type: directory}", "", 1))
	s.runFor(time.Minute)
	says(t, s.why(m, "deployment/db"), "!DataLeftBehind")
}

func TestWhyFollowsARolloutToTheJobThatItWaitsFor(t *testing.T) {
	s := newScenario(t, 3, web)
	next := strings.Replace(web, "labels: {app: web}", "labels: {app: next}, dependsOn: [job/migrate]", 1)
	s.apply(s.machines[0], next+"{kind: Job, name: migrate, spec: {"+plain+"}}")
	s.runFor(time.Minute)
	says(t, s.why(s.machines[0], "deployment/web"), "has no deadline", "`peer job cancel job/migrate`")
}

func TestWhyQuotesTheMachineThatHadNoRoom(t *testing.T) {
	s := newScenario(t, 2, web)
	for _, m := range s.machines {
		m.host.volumes.Full = true
	}
	s.apply(s.machines[0], `{kind: Pod, name: db, spec: {volumes: {data: {copies: 1}}, `+
		`containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /d}}}}}}`)
	s.runFor(time.Minute)
	says(t, s.why(s.machines[0], "volume/db-data"), "there is no room for the data on", "the last attempt: ", " has no room")
}

func TestWhyRemembersTheCauseOfARestart(t *testing.T) {
	s := newScenario(t, 3, web)
	s.crash(s.hosts()[0], 1, time.Minute)
	says(t, s.why(s.other(s.hosts()[0]), "deployment/web"), "converged", "the last failure: container app exited with code 1")
}

func TestAMachinesWarningIsANoticeForItsPods(t *testing.T) {
	s := newScenario(t, 3, web)
	m := s.hosts()[0]
	f := finding.Finding{Object: keyOf(t, "machine/"+m.name), Code: "Odd", Severity: finding.Warning, Sentence: "it is odd"}
	says(t, s.why(m, "deployment/web", f), "notice Odd")

	says(t, s.why(m, "machine/"+m.name, f), "warning Odd")
}
