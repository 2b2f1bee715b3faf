//go:build system

package e2e

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/alerts/notify"
	"starling.dev/starling/internal/syncs"
)

// promise is a promise that is kept at first. id matches the ID of its problem.
type promise struct {
	id           string
	harm, repair func()
}

// The promises break side by side. Those that need long times are in package sim: schedules, and upgrades that stand still.
func TestEachBrokenPromiseIsOneAlertAndOneEnd(t *testing.T) {
	c := need(t)
	r := c.receiver(t)
	c.setSecret(t, "hook", "url", r.url)
	promises := []promise{
		c.promiseOfCopies(t), c.promiseOfTokens(t), c.promiseOfRoutes(t), c.promiseOfCertificates(t), c.promiseOfBackups(t),
		c.promiseOfAlerts(t), c.promiseOfLogs(t), c.promiseOfUpgrades(t), c.promiseOfRuns(t), c.promiseOfReplicas(t), c.promiseOfVolumes(t),
	}
	// An alert's pause doubles with each message, so the late problems have their own. The checks of machines depend on the computer.
	c.apply(t, 1, "alice", alertSpec("default", "early", "except: [CopyStale, TokenEnding, MachineCheck]")+
		alertSpec("default", "late", "only: [CopyStale, TokenEnding], severity: notice")) // the end of a short token is a notice

	for _, p := range promises {
		p.harm()
	}
	r.awaitEach(t, promises, notify.Firing, func(p promise) { p.repair() })
	r.awaitEach(t, promises, notify.Resolved, func(promise) {})

	if news := r.allNews(); len(news) != 2*len(promises) {
		t.Errorf("%d promises have led to these messages:\n%s", len(promises), describeNews(news))
	}
}

// awaitEach calls then for each promise, as soon as the alert has announced a state of its problem.
func (r *receiver) awaitEach(t *testing.T, promises []promise, state string, then func(promise)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 6*patience)
	defer cancel()

	for left := slices.Clone(promises); len(left) > 0; {
		news := r.allNews()
		i := slices.IndexFunc(left, func(p promise) bool {
			id := regexp.MustCompile("^" + p.id + "$")
			return slices.ContainsFunc(news, func(n notify.Problem) bool { return n.State == state && id.MatchString(n.ID) })
		})
		if i >= 0 {
			t.Log(time.Now().Format(time.TimeOnly), left[i].id, "is", state)
			then(left[i])
			left = slices.Delete(left, i, i+1)
		} else if !syncs.After(ctx, time.Second) {
			t.Fatalf("%s is not %s; the messages:\n%s", left[0].id, state, describeNews(news))
		}
	}
}

func (r *receiver) allNews() []notify.Problem {
	return append(r.news("alert/early", ""), r.news("alert/late", "")...)
}

func describeNews(news []notify.Problem) string {
	var b strings.Builder
	for _, p := range news {
		fmt.Fprintln(&b, p.State, p.ID, p.Cause)
	}
	return b.String()
}

// promiseOfSpec returns a promise that an edit of a spec breaks.
func (c *cluster) promiseOfSpec(t *testing.T, id, spec, good, bad string) promise {
	repair := func() { c.apply(t, 1, "alice", spec) }
	repair()
	return promise{id, func() { c.apply(t, 1, "alice", strings.Replace(spec, good, bad, 1)) }, repair}
}

func (c *cluster) promiseOfReplicas(t *testing.T) promise {
	const spec = `{kind: Deployment, name: few, spec: {replicas: 3, containers: {app: {image: "` + helloImage + `",
  ports: {http: 8080}, hostPorts: {http: 18080}}}}}`
	return c.promiseOfSpec(t, "deployment/few:NoMachineFits", spec, "replicas: 3", "replicas: 5")
}

func (c *cluster) promiseOfRuns(t *testing.T) promise {
	const spec = `{kind: Job, name: sync, spec: {containers: {app: {image: "` + helloImage + `", args: [--exit-after=2s, --exit-code=0]}}}}`
	return c.promiseOfSpec(t, "job/sync:JobFailed", spec, "code=0", "code=1")
}

func (c *cluster) promiseOfVolumes(t *testing.T) promise {
	spec := keeper("forgetful", "type: directory")
	repair := func() { c.apply(t, 1, "alice", spec) }
	repair()
	harm := func() {
		applied := c.apply(t, 1, "alice", strings.Replace(spec, ", mounts: {data: {path: /data}}", "", 1))
		says(t, applied.String(), "no container mounts its volume data")
	}
	return promise{"pod/forgetful:VolumeUnmounted", harm, repair}
}

func (c *cluster) promiseOfBackups(t *testing.T) promise {
	target := t.TempDir()
	spec := keeper("saved", "backup: {secret: backup, to: "+target+"}")
	return c.promiseOfSpec(t, "volume/saved-data:BackupFailed", spec, target, "/proc/nosuch")
}

// promiseOfCopies slows the link of a volume's home, and gives it more data than that carries. An idle volume stays quiet.
func (c *cluster) promiseOfCopies(t *testing.T) promise {
	c.apply(t, 1, "alice", join(keeper("busy", "copies: 1, every: 2s"), keeper("idle", "copies: 1, every: 10s")))
	c.awaitReady(t, 1, "pod/busy")
	home, err := strconv.Atoi(c.awaitReady(t, 1, "volume/busy-data").status("machine")[1:])
	check(t, err)

	limit := func(change func(netlink.Qdisc) error) {
		check(t, c.lab.Within(home, func() error {
			link, err := netlink.LinkByName("eth0")
			if err != nil {
				return err
			}
			const rate, burst = 250_000, 64 << 10 // in bytes
			root := netlink.QdiscAttrs{LinkIndex: link.Attrs().Index, Handle: netlink.MakeHandle(1, 0), Parent: netlink.HANDLE_ROOT}
			return change(&netlink.Tbf{QdiscAttrs: root, Rate: rate, Limit: burst, Buffer: netlink.Xmittime(rate, burst)})
		}))
	}
	harm := func() {
		file, data := filepath.Join(t.TempDir(), "large"), make([]byte, 48<<20)
		rand.Read(data)
		check(t, os.WriteFile(file, data, 0o600))
		limit(netlink.QdiscReplace)
		c.must(t, home, "cp", file, "pod/busy:/data/large")
	}
	return promise{"volume/busy-data:CopyStale", harm, func() { limit(netlink.QdiscDel) }}
}

// promiseOfTokens uses one of two tokens that end soon.
func (c *cluster) promiseOfTokens(t *testing.T) promise {
	laptop := c.laptop(t, "ed25519")
	c.must(t, 1, "user", "add", "alice", "--key", laptop.publicKey())
	c.must(t, 1, "user", "token", "unused", "--role", "viewer", "--ttl", "100s")
	token := strings.TrimSpace(c.must(t, 1, "user", "token", "ci", "--role", "viewer", "--ttl", "100s"))
	return promise{
		`machine/m\d:TokenEnding:ci`,
		func() { laptop.with(token).works(t, "", "get pods") },
		func() { c.must(t, 1, "user", "remove", "ci") },
	}
}

// promiseOfRoutes lets the pages of a site fail. It also makes the noise: visitors, more bots, and failed logins.
func (c *cluster) promiseOfRoutes(t *testing.T) promise {
	const site = `{kind: Site, name: %s, spec: {hosts: [%[1]s.test], to: "shop:app"}}` + "\n"
	c.apply(t, 1, "alice", join(appPod("shop", "shop"), appService("shop"), fmt.Sprintf(site, "shop"), fmt.Sprintf(site, "blog")))
	pod := c.awaitReady(t, 1, "pod/shop")
	output, err := os.OpenFile(fmt.Sprintf("/proc/%d/fd/2", pod.number("containers.app.pid")), os.O_WRONLY, 0)
	check(t, err)
	t.Cleanup(func() { output.Close() })

	var broken atomic.Bool
	pod.serveApp(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/login":
			fmt.Fprintln(output, `ERROR: password authentication failed for user "admin"`)
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path != "/":
			http.NotFound(w, r)
		case r.Host == "shop.test" && broken.Load():
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))

	visitor := c.outsider(t).client(80)
	var visits sync.WaitGroup
	t.Cleanup(visits.Wait)
	for _, url := range []string{"shop.test/", "shop.test/.env", "shop.test/wp-admin", "shop.test/login", "blog.test/", "blog.test/.env"} {
		visits.Go(func() {
			for syncs.After(t.Context(), 500*time.Millisecond) {
				if answer, err := visitor.Get("http://" + url); err == nil {
					answer.Body.Close()
				}
			}
		})
	}
	return promise{`site/shop:\w+`, func() { broken.Store(true) }, func() { broken.Store(false) }}
}

func (c *cluster) promiseOfCertificates(t *testing.T) promise {
	const day = 24 * time.Hour
	public, private, err := ed25519.GenerateKey(nil)
	check(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	check(t, err)

	issue := func(left time.Duration) {
		form := &x509.Certificate{DNSNames: []string{"sealed.test"}, NotBefore: time.Now().Add(-60 * day), NotAfter: time.Now().Add(left)}
		der, err := x509.CreateCertificate(rand.Reader, form, form, public, private)
		check(t, err)
		c.setSecret(t, "sealed", "pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))+
			string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	}
	issue(60 * day)
	c.apply(t, 1, "alice", `{kind: Site, name: sealed, spec: {hosts: [sealed.test], to: "shop:app", tls: {secret: sealed}}}`)
	return promise{"site/sealed:CertificateExpiring", func() { issue(day) }, func() { issue(60 * day) }}
}

// promiseOfAlerts stops the receiver of a second alert, which has to send the failure of a job.
func (c *cluster) promiseOfAlerts(t *testing.T) promise {
	r := c.receiver(t)
	c.setSecret(t, "hook", "second", r.url)
	c.apply(t, 1, "alice", strings.Replace(alertSpec("default", "second", "only: [job]"), ":url", ":second", 1))
	return promise{"alert/second:ReceiverDown", func() { r.setDown(true) }, func() { r.setDown(false) }}
}

func (c *cluster) promiseOfLogs(t *testing.T) promise {
	r := c.receiver(t)
	c.apply(t, 1, "alice", fmt.Sprintf("{kind: Config, name: log-shipping, spec: {values: {otlp: %q}}}", r.url))
	return promise{"config/log-shipping:LogShippingFailed", func() { r.setDown(true) }, func() { r.setDown(false) }}
}

// promiseOfUpgrades writes the requests of an upgrade that was paused after its first machine.
func (c *cluster) promiseOfUpgrades(t *testing.T) promise {
	request := func(version string) {
		var edits []*apiv1.Edit
		for _, name := range []string{"m2", "m3"} {
			edits = append(edits, &apiv1.Edit{
				Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: &apiv1.Key{Kind: "Machine", Name: name},
				Fields: map[string]string{"lifecycle.upgrade.to": strconv.Quote(version), "lifecycle.upgrade.paused": "true"},
			})
		}
		_, err := c.lab.Client(1).Apply(t.Context(), &apiv1.ApplyRequest{Edits: edits, Author: "alice"})
		check(t, err)
	}
	running := c.current(t, 1, "machine/m2").status("version")
	return promise{"machine/m2:UpgradePaused", func() { request("9.0.0") }, func() { request(running) }}
}
