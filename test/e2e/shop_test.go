//go:build system

package e2e

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/feature/sites/acme/acmetest"
	"starling.dev/starling/netstack/linux/lan"
	"starling.dev/starling/sched"
	"starling.dev/starling/sim/lab"
)

// shopLab is a lab that runs examples/shop.yaml, with the servers that the file needs.
type shopLab struct {
	*cluster
	spec      string
	authority *acmetest.Authority
	s3        *s3mem.Backend
	// asked is the machine that gets the authority's challenges. It never orders.
	asked int
}

// The example runs as it is written, except for the size of its volume, which the disk would have to reserve.
func TestShopExample(t *testing.T) {
	if sched.Executor("site/shop", []string{"m1", "m2", "m3"}) != "m3" {
		t.Fatal("the test expects that m3 orders the certificates while it is there")
	}
	c, dir := newLab(t, built.peer, 2)
	s := &shopLab{cluster: c, s3: s3mem.New(), spec: strings.Replace(string(readFile(t, "../../examples/shop.yaml")), "20Gi", "200Mi", 1)}
	if s.asked = 1; sched.Executor("site/shop", []string{"m1", "m2"}) == "m1" {
		s.asked = 2
	}
	s.start(t, shopImages(t))
	c.apply(t, 1, "alice", "{kind: Secret, name: backup, spec: {values: {AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: key}}}")
	c.apply(t, 1, "alice", s.spec)
	first := s.certificate(t, "shop.example.com", 1, 2)
	c.grow(t, dir)
	for _, key := range []string{"deployment/db", "deployment/app", "deployment/agent", "site/shop"} {
		c.awaitReady(t, 1, key)
	}
	s.sells(t)
	s.hasAgents(t)
	says(t, c.must(t, 2, "volume", "backup", "db-0-data"), "saved as")
	if list, err := s.s3.ListBucket("shop", &gofakes3.Prefix{HasPrefix: true, Prefix: "default.db-0-data/snapshots/"}, gofakes3.ListBucketPage{}); err != nil || len(list.Contents) == 0 {
		t.Errorf("the bucket has no snapshot: %v", err)
	}

	if s.certificate(t, "shop.example.com", 1, 2, 3) != first || s.authority.Orders.Load() != 1 {
		t.Errorf("%d orders for three machines", s.authority.Orders.Load())
	}

	// Another machine takes over. m3 orders nothing when it returns, although it has missed a certificate.
	check(t, c.lab.Kill(t.Context(), 3))
	s.addHost(t, 1, "www.example.com")
	second := s.certificate(t, "www.example.com", 1, 2)
	check(t, c.lab.Start(t.Context(), 3))
	s.certificate(t, "www.example.com", 1, 2, 3)
	if c.awaitReady(t, 3, "site/shop"); s.authority.Orders.Load() != 2 {
		t.Errorf("%d orders for two certificates", s.authority.Orders.Load())
	}

	s.addHost(t, 3, "nowhere.example.com")
	c.awaitText(t, 1, "site/shop", whyOnly(`^warning: .* for nowhere.example.com: the authority answers: .*on port 80.*is converged`))
	if s.certificate(t, "www.example.com", 1, 2, 3) != second {
		t.Error("the certificate was replaced")
	}
}

// grow adds a third machine to the lab of two in a directory.
func (c *cluster) grow(t *testing.T, dir string) {
	file := filepath.Join(dir, "lab.json")
	writeFile(t, file, regexp.MustCompile(`(?i)"nodes": ?2`).ReplaceAll(readFile(t, file), []byte(`"nodes": 3`)))
	c.reopen(t)
	check(t, c.lab.Start(t.Context(), 3))
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *shopLab) addHost(t *testing.T, n int, host string) {
	s.spec = strings.Replace(s.spec, "hosts: [", "hosts: ["+host+", ", 1)
	s.apply(t, n, "alice", s.spec)
}

// client returns a client for a port of machine n that trusts the authority.
func (s *shopLab) client(n int, port uint16) *http.Client {
	client := clientAt(func(f func() error) error { return s.lab.Within(n, f) }, netip.AddrPortFrom(s.lab.Address(n), port))
	client.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: s.authority.Roots}
	return client
}

// certificate returns the serial number of a host's certificate, which must be the same at the given machines.
func (s *shopLab) certificate(t *testing.T, host string, at ...int) (serial string) {
	t.Helper()
	serials := map[string]bool{}
	for _, n := range at {
		until(t, lab.Name(n)+" has a certificate for "+host, func() bool {
			answer, err := s.client(n, 443).Get("https://" + host + "/..") // the machine itself refuses this path
			if err == nil {
				answer.Body.Close()
				serial = answer.TLS.PeerCertificates[0].SerialNumber.String()
				serials[serial] = true
			}
			return err == nil
		})
	}
	if len(serials) != 1 {
		t.Fatalf("the machines have %d certificates", len(serials))
	}
	return serial
}

// sells checks the way from the site to the database, its password, and the job.
func (s *shopLab) sells(t *testing.T) {
	for n := 1; n <= machines; n++ {
		until(t, lab.Name(n)+" sells", func() bool {
			_, err := get(s.client(n, 443), "https://shop.example.com/buy")
			return err == nil
		})
	}
	until(t, "the job reports the sales", func() bool { // at a full hour, another run may be in its way
		a := s.ask(t, 2, "", "job", "run", "report", "-f")
		return a.code == 0 && regexp.MustCompile(`[3-9] sold`).MatchString(a.out)
	})
	login := func(password string) string {
		return s.ask(t, 1, password, "exec", "-i", "deployment/app", "--", "psql", "-Wh", "db", "-U", "postgres", "-c", "select 6 * 7").String()
	}
	says(t, login("wrong\n"), "password authentication failed")
	says(t, login(s.must(t, 1, "secret", "reveal", "db", "password")), "exit code 0", "42")
}

// hasAgents checks that each machine has an agent that reads the machine's files.
func (s *shopLab) hasAgents(t *testing.T) {
	var pods, on []string
	until(t, "there are three agents", func() bool {
		pods = regexp.MustCompile(`agent-[\w-]+`).FindAllString(s.must(t, 1, "get", "pods"), -1)
		return len(pods) == machines
	})
	for _, pod := range pods {
		agent := s.awaitReady(t, 1, pod)
		on = append(on, agent.status("machine"))
		client := clientAt(func(f func() error) error { return s.lab.Within(1, f) }, netip.AddrPortFrom(netip.MustParseAddr(agent.status("address")), 9100))
		until(t, pod+" reads a file that its image lacks", func() bool {
			_, err := get(client, "http://agent/usr/lib/os-release")
			return err == nil
		})
	}
	if slices.Sort(on); !slices.Equal(on, []string{"m1", "m2", "m3"}) {
		t.Errorf("the agents run on %v", on)
	}
}

// start starts the lab. Its machines have a proxy that leads to the test's servers in place of Let's Encrypt and S3.
func (s *shopLab) start(t *testing.T, images string) {
	const proxyAt, authority, s3 = "127.0.0.1:3128", "acme-v02.api.letsencrypt.org", "s3.example.com"
	s.authority = acmetest.New(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Scheme, r.URL.Host = "http", r.Host
		(&httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}, Transport: s.client(s.asked, 80).Transport}).ServeHTTP(w, r)
	}))
	check(t, s.s3.CreateBucket("shop"))
	hosts := http.NewServeMux()
	hosts.Handle(authority+"/", s.authority)
	hosts.Handle(s3+"/", gofakes3.New(s.s3).Server())
	public, key, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{authority, s3}, NotAfter: time.Now().Add(time.Hour)}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	check(t, err)
	server, roots := httptest.NewUnstartedServer(hosts), filepath.Join(t.TempDir(), "roots.pem")
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{raw}, PrivateKey: key}}}
	server.StartTLS()
	t.Cleanup(server.Close)
	writeFile(t, roots, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw}))
	t.Setenv("SSL_CERT_FILE", roots)
	t.Setenv("HTTPS_PROXY", proxyAt)
	check(t, s.lab.Up(t.Context()))
	all, err := lan.New(lan.Config{Name: labName, Nodes: machines})
	check(t, err)
	check(t, all.Up(t.Context()))
	for n := 1; n <= machines; n++ {
		check(t, all.Within(n, func() error {
			l, err := net.Listen("tcp", proxyAt)
			if err == nil {
				t.Cleanup(func() { l.Close() })
				go http.Serve(l, tunnelTo(server.Listener.Addr().String()))
			}
			return err
		}))
	}
	s.must(t, 1, "image", "load", "-f", images)
}

// tunnelTo answers every CONNECT request with a tunnel to one address.
func tunnelTo(address string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		to, err := net.Dial("tcp", address)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		from, _, _ := http.NewResponseController(w).Hijack() // HTTP/1 supports it
		fmt.Fprint(from, "HTTP/1.1 200 OK\r\n\r\n")
		var copies sync.WaitGroup
		copies.Go(func() { io.Copy(to, from); to.Close() })
		copies.Go(func() { io.Copy(from, to); from.Close() })
		copies.Wait()
	}
}

// shopImages returns an archive of the example's images. PostgreSQL is that of this computer.
func shopImages(t *testing.T) string {
	program, archive := filepath.Join(t.TempDir(), "shop"), filepath.Join(t.TempDir(), "images.tar")
	check(t, testimage.Compile(t.Context(), ".", "./testdata/shop", program))
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(found) == 0 {
		t.Fatal("this test needs the package postgresql")
	}
	bin, images := filepath.Dir(found[0]), map[name.Reference]v1.Image{}
	for _, i := range []struct{ ref, entrypoint, files string }{
		{"postgres:17", "testdata/postgres.sh", "/bin/{sh,chown,setpriv,sleep,sync,tr,sqlite3} $0/bin/{initdb,postgres,pg_isready,psql} " +
			"$0/lib/{plpgsql,dict_snowball,amcheck}.so ${0/lib/share}/{*.*,timezonesets,tsearch_data/*.stop,extension/{plpgsql,amcheck}*} " +
			"/usr/share/zoneinfo/UTC"},
		{"registry.example.com/shop:1", program, "$0/bin/psql"},
		{"registry.example.com/node-exporter:1", program, ""},
	} {
		image, err := testimage.Image(testimage.Options{Binary: i.entrypoint, Env: []string{"PATH=/bin:" + bin, "PGHOST=/tmp"}})
		check(t, err)
		if i.files != "" { // with their libraries
			layer, err := exec.Command("bash", "-c", "set "+i.files+`; tar -ch "$@" $(ldd "$@" | grep -oP '/\S+(?= \()' | sort -u)`, filepath.Dir(bin)).Output()
			check(t, err)
			image, err = mutate.AppendLayers(image, static.NewLayer(layer, types.DockerUncompressedLayer))
			check(t, err)
		}
		tag, err := name.NewTag(i.ref)
		check(t, err)
		images[tag] = image
	}
	check(t, tarball.MultiRefWriteToFile(archive, images))
	return archive
}
