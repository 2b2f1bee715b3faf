//go:build system

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
)

const guardedSite = `kind: Site
name: wiki
spec:
  hosts: [wiki.example.com]
  to: wiki:app
  auth: {basic: wiki-users}
  routes:
    sso: {path: /sso, to: "wiki:app", auth: {forward: "wiki:app/verify", copyHeaders: [Remote-User]}}
    office: {path: /office, to: "wiki:app", auth: {none: true}, allow: [%s/32]}
    late: {path: /late, to: "wiki:app", auth: {basic: wiki-late}}
`

// wikiApp tells who the site says that the visitor is. At /verify, it is the service of forward authentication.
func wikiApp(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path != "/verify":
		fmt.Fprintf(w, "user=%s%s", r.Header.Get("X-Forwarded-User"), r.Header.Get("Remote-User"))
	case r.Header.Get("Cookie") == "session=good":
		w.Header().Set("Remote-User", "grace")
	default:
		http.Error(w, "log in for "+r.Header.Get("X-Forwarded-Uri"), http.StatusUnauthorized)
	}
}

// askWiki returns the status and the body of a response, or the error. The login is USER:PASSWORD, or empty.
func askWiki(client *http.Client, login, path string, header http.Header) string {
	if login != "" {
		login += "@"
	}
	r, err := http.NewRequest(http.MethodGet, "http://"+login+"wiki.example.com"+path, nil)
	if err != nil {
		return err.Error()
	}
	r.Header = header

	answer, err := client.Do(r)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body) // the caller checks it
	return fmt.Sprint(answer.StatusCode, " ", string(body))
}

// A site admits the visitors that its options name, and no others. It follows changes of its secrets, and `why` names a missing one.
func TestSiteGuardsItsRoutes(t *testing.T) {
	c := need(t)
	o := c.outsider(t)
	c.remove(t, "site/wiki", "service/wiki", "pod/wiki", "secret/wiki-users", "secret/wiki-late")
	c.setSecret(t, "wiki-users", "ada", "first-password")
	c.apply(t, 1, "alice", join(appPod("wiki", "wiki"), appService("wiki"), fmt.Sprintf(guardedSite, o.address)))
	c.awaitReady(t, 1, "wiki").serveApp(t, http.HandlerFunc(wikiApp))

	client := o.client(80)
	admitted := func(login, path string) {
		t.Helper()
		user, _, _ := strings.Cut(login, ":")
		until(t, user+" is admitted to "+path, func() bool { return askWiki(client, login, path, nil) == "200 user="+user })
	}
	admitted("ada:first-password", "/")
	says(t, askWiki(client, "", "/", http.Header{"X-Forwarded-User": {"ada"}}), "401 ")
	says(t, askWiki(client, "ada:guess", "/", nil), "401 ")

	refuses(t, c.ask(t, 1, "", "delete", "secret/wiki-users"), "site/wiki")
	c.setSecret(t, "wiki-users", "ada", "second-password")
	admitted("ada:second-password", "/")
	says(t, askWiki(client, "ada:first-password", "/", nil), "401 ")

	says(t, askWiki(client, "", "/sso/page?a=1", nil), "401 log in for /sso/page?a=1")
	says(t, askWiki(client, "", "/sso/page", http.Header{"Cookie": {"session=good"}, "Remote-User": {"root"}}), "200 user=grace")

	admitted("", "/office")
	other := clientAt(func(f func() error) error { return c.lab.Within(2, f) }, netip.AddrPortFrom(o.door, 80))
	says(t, askWiki(other, "", "/office", http.Header{"X-Forwarded-For": {o.address.String()}}), "403 ")

	says(t, askWiki(client, "ada:second-password", "/late", nil), "503 ")
	c.awaitText(t, 2, "site/wiki", whyOnly(`site/wiki admits nobody.*secret/wiki-late.*peer secret set secret/wiki-late USER`))
	c.setSecret(t, "wiki-late", "bob", "third-password")
	admitted("bob:third-password", "/late")
	until(t, "why no longer names the secret", func() bool { return !strings.Contains(c.must(t, 2, "why", "site/wiki"), "admits nobody") })
}

// One of three pods is ready by its probe, but answers 500. After the first few requests, under 1 % fail.
func TestSiteSkipsAFailingPod(t *testing.T) {
	c := need(t)
	c.remove(t, "site/trio", "service/trio", "pod/trio1", "pod/trio2", "pod/trio3")
	c.apply(t, 1, "alice", join(appPod("trio1", "trio"), appPod("trio2", "trio"), appPod("trio3", "trio"), appService("trio"),
		"kind: Site\nname: trio\nspec: {hosts: [trio.example.com], to: \"trio:app\"}\n"))

	var broken atomic.Bool
	for _, name := range []string{"trio1", "trio2", "trio3"} {
		c.awaitReady(t, 1, name).serveApp(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if name == "trio3" && broken.Load() {
				w.WriteHeader(http.StatusInternalServerError)
			}
			fmt.Fprint(w, name)
		}))
	}

	client, answered := c.outsider(t).client(80), map[string]bool{}
	until(t, "all three pods answer", func() bool {
		if name, err := get(client, "http://trio.example.com/"); err == nil {
			answered[name] = true
		}
		return len(answered) == 3
	})
	reasons := map[string]int{}
	failuresOf := func(requests int) (failed int) {
		clear(reasons)
		for range requests {
			if body, err := get(client, "http://trio.example.com/"); err != nil {
				failed++
				reasons[fmt.Sprintf("%v: %s", err, body)]++
			}
		}
		return failed
	}

	broken.Store(true)
	if failuresOf(100) == 0 {
		t.Fatal("the failing pod got no request")
	}
	if failed := failuresOf(500); failed >= 5 {
		t.Errorf("%d of 500 requests failed: %v", failed, reasons)
	}
}
