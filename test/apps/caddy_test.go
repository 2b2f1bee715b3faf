//go:build apps

package apps

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// caddyOptions keeps Caddy on the loopback, and away from authorities and from this computer's trust store.
const caddyOptions = "admin off\ndefault_bind 127.0.0.1\nauto_https disable_redirects\nlocal_certs\nskip_install_trust\nhttps_port %s\n"

var (
	upstreams = regexp.MustCompile(`\{\{ ?upstreams[^}]*\}\}`)
	// numbered matches the numbers that order labels, or tell them apart.
	numbered = regexp.MustCompile(`^\d+_|_\d+$`)
)

// The tests of package compose compare the sites of the same projects with these records. Caddy is the real one, but lacks the plugin
// caddy-docker-proxy: the test writes the labels into a Caddyfile as that documents it.
func TestCaddyAnswersAsRecorded(t *testing.T) {
	dir := cache + "/caddy"
	shell(t, t.TempDir(), `[ -x "$DIR/bin/caddy" ] || micromamba create -q -y -p "$DIR" --override-channels -c conda-forge caddy`, "DIR="+dir)

	checkRecords(t, "caddy", func(t *testing.T, file, shared string) string {
		address := startCaddy(t, dir+"/bin/caddy", slices.Compact([]string{shared, file}))
		visit := func(target string) string { return visitCaddy(t, address, target) }

		return recordOf(t, file, func(target string) string {
			hasCertificate := func() (string, bool) { answer := visit(target); return answer, answer != "000" }
			return lab{t}.until("Caddy answers for "+target, "", hasCertificate)
		})
	})
}

// startCaddy runs Caddy for the labels in some files, with a server for each of their services. It returns its address.
func startCaddy(t *testing.T, program string, files []string) string {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	check(t, free.Close())
	_, port, _ := net.SplitHostPort(free.Addr().String())

	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), program, "run", "--config", "Caddyfile")
	cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir}

	all, base := &caddyBlock{}, ""
	var names []string // pairs of a service's address in the labels, and its real one
	for _, file := range files {
		var project struct {
			Services map[string]struct{ Labels, Environment map[string]string }
			Configs  map[string]struct{ Content string }
		}
		check(t, yaml.Unmarshal([]byte(strings.ReplaceAll(contentOf(t, file), "$$", "$")), &project))
		base += project.Configs["caddyfile"].Content

		for _, name := range slices.Sorted(maps.Keys(project.Services)) {
			address := serveNamed(t, name)
			names = append(names, " "+name+":80", " "+address)
			all.merge(blockOf(project.Services[name].Labels, address))
			for variable, value := range project.Services[name].Environment {
				cmd.Env = append(cmd.Env, variable+"="+value)
			}
		}
	}

	text := strings.NewReplacer(names...).Replace(all.caddyfile(fmt.Sprintf(caddyOptions, port), base))
	check(t, os.WriteFile(filepath.Join(dir, "Caddyfile"), []byte(text), 0o644))
	shell(t, dir, program+" adapt --config Caddyfile || { cat Caddyfile; false; }", cmd.Env...)
	check(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() }) // the context has killed it
	return free.Addr().String()
}

// serveNamed starts a server like testdata/named, and returns its address.
func serveNamed(t *testing.T, name string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/verify" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, name)
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// visitCaddy returns the answer to a stranger: the name of a service, a status, or 000 for none.
func visitCaddy(t *testing.T, address, target string) string {
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}
	transport := &http.Transport{DialContext: dial, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}

	response, err := transport.RoundTrip(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+target, nil))
	if err != nil {
		return "000"
	}
	defer response.Body.Close()

	if body, _ := io.ReadAll(response.Body); response.StatusCode == http.StatusOK && len(body) > 0 {
		return string(body)
	}
	return fmt.Sprint(response.StatusCode)
}

// caddyBlock is a line of a Caddyfile, and those within its braces.
type caddyBlock struct {
	line  string
	inner []*caddyBlock
}

// blockOf returns the blocks in the labels of the service at an address.
func blockOf(labels map[string]string, address string) *caddyBlock {
	byKey := map[string]*caddyBlock{"": {}}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		parent, parts := byKey[""], strings.Split(key, ".")
		for i, part := range parts {
			at := strings.Join(parts[:i+1], ".")
			if byKey[at] == nil {
				line := upstreams.ReplaceAllString(labels[at], address)
				if i > 0 {
					line = numbered.ReplaceAllString(part, "") + " " + line
				}
				byKey[at] = &caddyBlock{line: line}
				parent.inner = append(parent.inner, byKey[at])
			}
			parent = byKey[at]
		}
	}
	return byKey[""]
}

// merge adds the content of another block. Equal lines become one.
func (b *caddyBlock) merge(other *caddyBlock) {
	for _, added := range other.inner {
		if i := slices.IndexFunc(b.inner, func(own *caddyBlock) bool { return own.line == added.line }); i >= 0 {
			b.inner[i].merge(added)
		} else {
			b.inner = append(b.inner, added)
		}
	}
}

func (b *caddyBlock) content() (text string) {
	for _, inner := range b.inner {
		text += inner.String()
	}
	return text
}

func (b *caddyBlock) String() string {
	if len(b.inner) == 0 {
		return b.line + "\n"
	}
	return b.line + " {\n" + b.content() + "}\n"
}

// caddyfile returns the global options, a file's own snippets, those of the labels, and then the sites.
func (b *caddyBlock) caddyfile(global, snippets string) string {
	sites := ""
	for _, top := range b.inner {
		switch {
		case top.line == "":
			global += top.content()
		case strings.HasPrefix(top.line, "("):
			snippets += top.String()
		default:
			sites += top.String()
		}
	}
	return "{\n" + global + "}\n" + snippets + sites
}
