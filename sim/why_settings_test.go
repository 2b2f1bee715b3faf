package sim

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/peer"
)

// webWith returns the deployment web with further fields.
func webWith(fields string) string { return strings.Replace(web, "labels:", fields+", labels:", 1) }

func alertFor(only string) string {
	return `{kind: Alert, name: ops, spec: {slack: "${secret/chat:url}", only: [` + only + "]}}\n---\n" +
		`{kind: Secret, name: chat, spec: {values: {url: "http://chat.test/"}}}`
}

func TestWhyOfSettingsWithoutEffect(t *testing.T) {
	allows := func(own, other string) string {
		return web + "{kind: Allow, name: own, spec: {" + own + "}}\n---\n{kind: Allow, name: other, spec: {" + other + "}}"
	}
	route := func(path string) string {
		return web + strings.Replace(webSite, "hosts:", `routes: {api: {path: "`+path+`", to: "web:http"}}, hosts:`, 1)
	}
	split := func(share string) string {
		return web + strings.ReplaceAll(web, "web", "green") + strings.Replace(webSite, "hosts:", "split: {green: "+share+"}, hosts:", 1)
	}
	const strict, oneHost = "to: {labels: {app: web}}, ports: {p: {port: 8080}}", "to: {outside: [192.0.2.7]}"
	const backedUp = `{kind: Volume, name: data, spec: {backup: {to: /backups, secret: b, schedule: "0 3 * * *"}}}
---
{kind: Secret, name: b, spec: {values: {password: p}}}
---
`

	checkAnswers(t, map[string]whyCase{
		"a wider Allow":    {allows(strict, `from: {namespace: "*"}`), "allow/own", []string{"AllowCovered", "allow/other lets everybody"}},
		"a narrower Allow": {allows(`from: {namespace: "*"}`, strict), "allow/own", []string{"!AllowCovered"}},
		"an equal Allow":   {allows(strict, strict), "allow/own", []string{"!AllowCovered"}},
		"an Allow for UDP": {allows(strict, "ports: {p: {port: 8080, protocol: udp}}"), "allow/own", []string{"!AllowCovered"}},
		"a pod that needs no Allow": {allows(strict, strict) + "\n---\n{kind: Pod, name: p, spec: {host: [network], " + plain + "}}", "allow/own",
			[]string{"notice AllowBypassed", "pod/p"}},
		"a wider limit":     {allows(oneHost, "to: {outside: [0.0.0.0/0]}"), "allow/own", []string{"AllowCovered"}},
		"an exception":      {allows(oneHost, "to: {outside: [0.0.0.0/0], except: [192.0.2.0/24]}"), "allow/own", []string{"!AllowCovered"}},
		"a base for limits": {allows("to: {outside: []}", oneHost), "allow/own", []string{"!AllowCovered"}},

		"a misspelt only": {web + alertFor("deployment/wbe"), "alert/ops", []string{"OnlyUnmatched", "that exists is web"}},
		"a matching only": {web + alertFor(`"deployment/w*", job, DiskFull, machine/m1`), "alert/ops", []string{"!OnlyUnmatched"}},

		"a wildcard":   {route("/api/*"), "site/shop", []string{"notice PathLiteral", "literally begin with /api/*"}},
		"a parameter":  {route("/users/:id"), "site/shop", []string{"notice PathLiteral"}},
		"a plain path": {route("/v1/jobs:run"), "site/shop", []string{"!PathLiteral"}},
		"a full split": {split("100"), "site/shop", []string{"ShareZero", "don't see changes to web"}},
		"a canary":     {split("10"), "site/shop", []string{"!ShareZero"}},

		"backups of nothing": {backedUp, "volume/data", []string{"BackupOfUnused"}},
		"backups of data":    {backedUp + "{kind: Pod, name: db, spec: {" + mounting + "}}", "volume/data", []string{"!BackupOfUnused"}},
	})
}

func TestWhyDescribesSettingsThatSurprise(t *testing.T) {
	const onlyFirst = "{kind: Namespace, name: default, spec: {machines: {require: {node.hostname: m1}}}}"
	for name, c := range map[string]whyCase{
		"defaults": {webWith("replicas: 2"), "deployment/web", []string{"!balance", "!skips", "!sleep", "!update", "!added"}},
		"scale":    {webWith("scale: {max: 4, cpu: 500m}"), "deployment/web", []string{"more than cpu: 500m", "after 5m0s of low load"}},
		"sleep":    {webWith("sleep: 30s"), "deployment/web", []string{"it sleeps after 30s"}},
		"spread":   {webWith("replicas: 2, spread: rack"), "deployment/web", []string{"none of its machines has the label rack"}},
		"pinned":   {webWith("replicas: 2, require: {node.hostname: m1}"), "deployment/web", []string{"!balance"}},
		"one volume": {"{kind: Volume, name: data}\n---\n{kind: Deployment, name: db, spec: {replicas: 2, " + mounting + "}}", "deployment/db",
			[]string{"it runs", "!balance"}},
		"barred": {webWith("perMachine: true") + onlyFirst, "deployment/web", []string{"skips m2 and m3", "ruled out by namespace/default"}},
		"idle":   {webWith("require: {node.hostname: m1}"), "machine/m2", []string{"it has no pods"}},
		"in use": {webWith("require: {node.hostname: m1}"), "machine/m1", []string{"!it has no pods"}},
		"index":  {"{kind: Job, name: j, spec: {manual: true, completions: 3, " + plain + "}}", "job/j", []string{"3 pods, 1 at a time"}},
		"allow":  {"{kind: Allow, name: a, spec: {ports: {p: {port: 53}}}}", "allow/a", []string{"all pods of default, at 53/tcp"}},
		"cached": {web + strings.Replace(webSite, "hosts:", "headers: {response: {Cache-Control: max-age=9, X-Team: a}}, hosts:", 1), "site/shop",
			[]string{`with cache-control "max-age=9"`, "!x-team"}},
		"step": {"{kind: Step, name: s, spec: {kind: Config, loop: audit, by: [user:ci]}}", "step/s",
			[]string{"only at their next edit", "only edits by user:ci"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 3, c.specs)
			s.runFor(time.Minute)
			a, _ := s.machines[1].explainer().Why(keyOf(t, c.object))
			says(t, a.Description, c.want...)
		})
	}
}

func TestWhyOfADrainThatWaitsForAJob(t *testing.T) {
	s := newScenario(t, 3, "{kind: Job, name: long, spec: {require: {node.hostname: m3}, "+plain+"}}")
	s.runFor(time.Minute)
	drained := api.Fields{"lifecycle.target": api.Str(api.TargetDrained)}
	s.write(s.machines[0], peer.Edit{Kind: peer.EditPatch, Key: machineKey("m3"), Fields: drained})
	s.runFor(time.Minute)
	says(t, s.why(s.machines[1], "machine/m3"), "the pod of a job is not moved", "peer job cancel job/long",
		"!about to run", "!due or running")

	at, hidden := s.machines[1], func(key api.Key) bool { return key.Namespace != "" }
	a, _ := explain.New(at.core, explain.Input{Now: at.clock(), Hidden: hidden}).Why(machineKey("m3"))
	says(t, a.Cause.Sentence+a.Cause.Remedy.Text, "the drain waits for pod/long-", "!job")
}

func TestWhyNamesWhoDeletedWhatAnObjectIsBoundTo(t *testing.T) {
	s := newScenario(t, 3, webWith("bindsTo: [pod/helper]")+"{kind: Pod, name: helper, spec: {"+plain+"}}")
	s.runFor(time.Minute)
	s.write(s.machines[0], peer.Edit{Kind: peer.EditDelete, Key: keyOf(t, "pod/helper")})
	s.runFor(time.Minute)
	says(t, s.why(s.machines[1], "deployment/web"), "user:alice deleted pod/helper", "peer rollback pod/helper")
}

func TestWhyNamesTheUsersOfAnExhaustedPool(t *testing.T) {
	service := func(name string) string {
		return "{kind: Service, " + name + ", spec: {select: {app: web}, pool: lan, ports: {http: {port: 80}}}}\n---\n"
	}
	s := newScenario(t, 3, web+service("name: old")+service("name: theirs, namespace: shop")+
		"{kind: Pool, name: lan, spec: {prefixes: [192.0.2.16/32, 192.0.2.17/32]}}")
	s.runFor(time.Minute)
	s.apply(s.machines[0], service("name: front"))
	s.runFor(time.Minute)
	says(t, s.why(s.machines[1], "service/front"), "used by service/old", "in other namespaces: 1", "!theirs")
}

func TestWhyNamesReplicasThatStayedOnOneMachine(t *testing.T) {
	s := newScenario(t, 3, webWith("replicas: 2, require: {node.hostname: m1}"))
	s.runFor(time.Minute)
	s.apply(s.machines[0], webWith("replicas: 2, surge: 0, unavailable: 2"))
	s.runFor(time.Minute)
	a, _ := s.machines[1].explainer().Why(keyOf(t, "deployment/web"))
	says(t, a.Description, "all its 2 pods", "peer machine balance", "an update may stop all its pods")
}

func TestWhyOfLeftovers(t *testing.T) {
	const keeps = `{kind: Deployment, name: db, spec: {replicas: 2, replicates: true, volumes: {d: {size: 1Gi}}, ` +
		`containers: {app: {image: "localhost/hello:1", mounts: {d: {path: /d}}}}}}`
	s := newScenario(t, 3, keeps)
	s.runFor(time.Minute)
	s.apply(s.machines[0], strings.Replace(keeps, "replicas: 2", "replicas: 1", 1))
	s.runFor(time.Minute)

	says(t, s.why(s.machines[1], "volume/db-1-d"), "VolumeKept", "its pod of deployment/db", "!peer delete")
	says(t, s.why(s.machines[1], "volume/db-0-d"), "!VolumeKept")
}

func TestWhyFollowsAPodToTheVolumeThatItAwaits(t *testing.T) {
	s := newScenario(t, 3, web)
	if refused := s.refusal("{kind: Step, name: s, spec: {kind: Volume, loop: audit, where: executor, requiredBy: [hold]}}"); refused != "" {
		t.Fatal(refused)
	}
	for _, m := range s.machines {
		m.host.detached = true
	}
	s.runFor(time.Minute)
	s.apply(s.machines[0], "{kind: Volume, name: data}\n---\n{kind: Pod, name: db, spec: {"+mounting+"}}")
	s.runFor(3 * time.Minute)
	cause, _, _ := strings.Cut(s.why(s.machines[1], "pod/db"), "\n")
	says(t, cause, "is not on", "loop audit is not attached", "!longer timeout")
}

func TestWhySaysWhatOutlastsANamespace(t *testing.T) {
	s := newScenario(t, 3, web+"{kind: Namespace, name: default}")
	s.write(s.machines[0], peer.Edit{Kind: peer.EditDelete, Key: keyOf(t, "namespace/default")})
	s.runFor(time.Minute)
	gone, _ := s.machines[1].explainer().Missing(keyOf(t, "namespace/default"))
	says(t, gone.Sentence, "user:alice deleted", "none of the objects in it")
}
