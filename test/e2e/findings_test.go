//go:build system

package e2e

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/feature/containers/testimage"
)

// awaitSaid waits until a command at a machine prints a text, and returns its answer.
func (c *cluster) awaitSaid(t *testing.T, n int, text string, args ...string) (a answer) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("the last answer: %v", a)
		}
	}()
	until(t, strings.Join(args, " ")+" says "+text, func() bool {
		a = c.ask(t, n, "", args...)
		return strings.Contains(a.out, text)
	})
	return a
}

const deafSite = `{kind: Deployment, name: deaf, spec: {containers: {app: {image: "` + helloImage + `", ports: {http: 9090}}}}}
---
{kind: Site, name: deaf, spec: {hosts: [deaf.test], to: "deaf:http"}}`

func TestASiteIsNotJustReadyIfNothingListensOnItsPort(t *testing.T) {
	c := need(t)
	c.remove(t, "site/deaf", "deployment/deaf")
	says(t, c.ask(t, 1, deafSite, "apply", "-f", "-").String(), "created")

	const cause = "nothing listens on port http (9090); the pod listens on 8080"
	untilWithin(t, 2*patience, "a periodic check finds the port", func() bool { // the first one may come too early for the pod
		return strings.Contains(c.ask(t, 1, "", "status", "site/deaf").out, cause)
	})
	for n := 1; n <= machines; n++ { // status asks no other machine
		says(t, c.awaitSaid(t, n, cause, "status", "site/deaf").out, "converged, not serving")
	}
	if why := c.ask(t, 2, "", "why", "site/deaf"); !strings.HasPrefix(why.out, "critical: pod/deaf-") || why.code != 0 {
		t.Errorf("why: %v", why)
	}
	for n := 1; n <= machines; n++ {
		if doctor := c.ask(t, n, "", "doctor"); strings.Contains(doctor.out, "pod/deaf") {
			t.Errorf("doctor blames m%d for a program: %v", n, doctor)
		}
	}
	strict := c.ask(t, 2, "", "why", "site/deaf", "--strict", "-o", "json")
	if strict.code != 7 || !strings.Contains(strict.out, "PortClosed") {
		t.Errorf("why --strict: %v", strict)
	}

	says(t, c.ask(t, 1, strings.Replace(deafSite, "9090", "8080", 1), "apply", "-f", "-").String(), "changed")
	c.awaitSaid(t, 3, "converged: site/deaf is ready", "why", "site/deaf")
}

// certificateUntil returns a certificate for a host, with its key.
func certificateUntil(t *testing.T, host string, end time.Time) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	template := &x509.Certificate{DNSNames: []string{host}, NotBefore: end.AddDate(0, 0, -90), NotAfter: end}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
}

func TestWhyNamesACertificateThatVisitorsRefuse(t *testing.T) {
	c := need(t)
	c.remove(t, "site/sealed", "secret/sealed", "deployment/sealed")
	set := func(host string, days int) {
		value := certificateUntil(t, host, time.Now().AddDate(0, 0, days))
		says(t, c.ask(t, 1, value, "secret", "set", "sealed", "pem").String(), "secret/sealed")
	}
	set("sealed.test", -1)
	specs := strings.NewReplacer("deaf:http\"", "sealed:http\", tls: {secret: sealed}", "deaf", "sealed", "9090", "8080").Replace(deafSite)
	says(t, c.ask(t, 1, specs, "apply", "-f", "-").String(), "created")

	c.awaitSaid(t, 2, "critical: site/sealed: its certificate expired at", "why", "site/sealed")
	set("other.test", 60)
	c.awaitSaid(t, 2, "critical: site/sealed: its certificate is not valid for sealed.test", "why", "site/sealed")
	set("sealed.test", 3)
	c.awaitSaid(t, 2, "warning: site/sealed: its certificate expires at", "why", "site/sealed")
	set("sealed.test", 60)
	c.awaitSaid(t, 2, "converged: site/sealed is ready", "why", "site/sealed")
}

func TestWhyNamesAConfigThatTheProgramWasNotToldOf(t *testing.T) {
	c := share(t)
	c.remove(t, "pod/untold", "config/untold")
	specs := `{kind: Config, name: untold, spec: {values: {price: old}}}
---
{kind: Pod, name: untold, spec: {containers: {app: {image: "` + helloImage + `",
  onChange: none, mounts: {c: {config: untold, path: /c}}}}}}`
	says(t, c.ask(t, 1, specs, "apply", "-f", "-").String(), "created")
	c.awaitReady(t, 1, "untold")
	if why := c.must(t, 1, "why", "untold", "-o", "json"); strings.Contains(why, "ValueUnread") {
		t.Errorf("before a change: %s", why)
	}

	edits := 0
	until(t, "why names the change", func() bool { // the start is known to the second, so one in the same second does not count
		edits++
		c.ask(t, 1, strings.Replace(specs, "price: old", fmt.Sprint("price: new", edits), 1), "apply", "-f", "-")
		return c.remark(t, "pod/untold", "config/untold changed after container app of pod/untold started") != nil
	})
}

func TestAnExportedImageCanBeLoadedAgain(t *testing.T) {
	c := need(t)
	export := func(ref string) ([]byte, error) {
		in, err := c.lab.Client(1).ExportImage(t.Context(), &apiv1.ExportImageRequest{Ref: ref})
		check(t, err)
		defer in.Close()
		var archive bytes.Buffer
		for in.Receive() {
			archive.Write(in.Msg().GetData())
		}
		return archive.Bytes(), in.Err()
	}

	archive, err := export(helloImage)
	check(t, err)
	file := filepath.Join(t.TempDir(), "hello.tar")
	check(t, os.WriteFile(file, archive, 0o600))
	says(t, c.must(t, 2, "image", "load", "-f", file), helloImage)

	if _, err := export("localhost/nowhere:1"); !client.Is(err, api.NotFound) {
		t.Errorf("an image that is not there: %v", err)
	}
}

func TestWhyTellsAStoppedPeerFromAFailedOne(t *testing.T) {
	c := need(t)
	g := c.newcomer(t, 1, "stops=yes")
	until(t, "m1 is connected to the guest", func() bool { return c.machine(t, 1, g.name).GetConnected() })

	g.stop(t, syscall.SIGTERM)
	c.awaitPhase(t, 1, g.name, "silent")
	c.awaitSaid(t, 1, "its peer was stopped in good order", "why", "machine/"+g.name)

	g.start(t, "up")
	if a := c.awaitSaid(t, 1, "converged", "why", "machine/"+g.name); strings.Contains(a.out, "was stopped") {
		t.Errorf("after its return: %v", a)
	}

	until(t, "m1 is connected to the guest", func() bool { return c.machine(t, 1, g.name).GetConnected() })
	g.stop(t, syscall.SIGKILL)
	c.awaitSaid(t, 1, "its peer has died", "why", "machine/"+g.name)

	c.laboratory(t, "exec", "1", "--", "nft", "table inet mute { chain in { type filter hook input priority 0; "+
		"ip saddr "+c.lab.Address(guestNumber).String()+" tcp sport 7947 drop; }; }")
	defer c.laboratory(t, "exec", "1", "--", "nft", "delete table inet mute")
	c.awaitSaid(t, 1, "answers a ping, but no connection to its peer", "why", "machine/"+g.name)
	g.start(t, "up")
}

func TestWhyQuotesAFailedJobWithoutItsSecrets(t *testing.T) {
	c := need(t)
	c.remove(t, "job/quoted", "secret/quoted")
	// The program prints its usage, whose last lines contain the value.
	const job = `{kind: Secret, name: quoted, spec: {values: {password: "to serve HTTP on"}}}
---
{kind: Job, name: quoted, spec: {retries: 0, containers: {app: {image: "` + helloImage + `",
  env: {PASSWORD: "${secret/quoted:password}"}, args: [--nonsense]}}}}`
	c.apply(t, 1, "alice", job)

	c.awaitRemark(t, "job/quoted", "address ***")
}

func TestWhyQuotesTheErrorOfAJobThatSucceeds(t *testing.T) {
	c := share(t)
	c.remove(t, "job/swallows", "pod/source")
	c.apply(t, 1, "alice", `{kind: Pod, name: source, spec: {containers: {app: {image: "`+helloImage+`",
  env: {GREETING: "ERROR no table"}, probes: {readiness: {http: ":8080/ready"}}}}}}`)
	url := c.awaitReady(t, 1, "source").url(t)
	c.apply(t, 1, "alice", `{kind: Job, name: swallows, spec: {containers: {app: {image: "`+helloImage+`", args: [--get, "`+url+`"]}}}}`)

	c.awaitRemark(t, "job/swallows", `exited with 0, but wrote an error: "ERROR no table from source"`)
}

func TestWhyNamesTheHelperThatKeepsAJobFromEnding(t *testing.T) {
	c := share(t)
	c.remove(t, "job/lingers")
	const job = `{kind: Job, name: lingers, spec: {containers: {proxy: {image: "` + helloImage + `"},
  app: {image: "` + helloImage + `", args: [--listen=, --exit-after, 0s]}}}}`
	says(t, c.ask(t, 1, job, "apply", "-f", "-").String(), "created")

	why := c.awaitSaid(t, 2, "container app has ended, but the pod lasts while proxy runs", "why", "job/lingers", "--details")
	says(t, why.out, "role: sidecar")
}

func TestWhyNamesATagThatHasMoved(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/behind")
	const ref = "localhost/behind:latest"
	load := func(n int, version string) {
		var archive bytes.Buffer
		options := testimage.Options{Ref: ref, Binary: filepath.Join(c.dir, "hello"), Env: []string{"VERSION=" + version}}
		check(t, testimage.Build(t.Context(), &archive, options))
		file := filepath.Join(t.TempDir(), "image.tar")
		check(t, os.WriteFile(file, archive.Bytes(), 0o600))
		c.must(t, n, "image", "load", "-f", file)
	}
	load(1, "1")
	c.apply(t, 1, "alice", `{kind: Pod, name: behind, spec: {require: {node.hostname: m2}, containers: {app: {image: "`+ref+`"}}}}`)
	c.awaitReady(t, 1, "behind")
	if why := c.must(t, 1, "why", "behind", "-o", "json"); strings.Contains(why, "earlier image") {
		t.Errorf("before the tag has moved: %s", why)
	}

	load(3, "2")
	c.awaitRemark(t, "pod/behind", ref+" was loaded or pushed again")
	says(t, c.must(t, 1, "why", "behind", "-o", "json"), "peer update pod/behind")
	c.must(t, 1, "update", "pod/behind")
	until(t, "the notice ends", func() bool {
		why := c.ask(t, 1, "", "why", "behind", "-o", "json")
		return why.code == 0 && !strings.Contains(why.out, "earlier image")
	})
}

func TestWhyNamesAProgramThatIgnoresItsStopSignal(t *testing.T) {
	c := share(t)
	c.remove(t, "pod/stubborn")
	// The program takes SIGHUP as a request to reload.
	const pod = `{kind: Pod, name: stubborn, spec: {stop: {signal: SIGHUP, grace: 90s},
  containers: {app: {image: "` + helloImage + `", env: {VERSION: one}}}}}`
	c.apply(t, 1, "alice", pod)
	pid := c.awaitReady(t, 1, "stubborn").number("containers.app.pid")

	c.apply(t, 1, "alice", strings.Replace(pod, "VERSION: one", "VERSION: two", 1))
	c.awaitSaid(t, 2, "is killed only after spec.stop.grace, which is 90s", "why", "stubborn")
	c.apply(t, 1, "alice", strings.Replace(pod, "signal: SIGHUP, grace: 90s", "grace: 1s", 1))
	check(t, syscall.Kill(int(pid), syscall.SIGTERM)) // as the remedy says
	c.awaitReady(t, 1, "stubborn")
}
