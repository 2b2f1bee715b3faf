//go:build system

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
)

func TestALastPodServesWhileItsRestartWaitsForARequest(t *testing.T) {
	c := need(t)
	c.remove(t, "site/last", "service/last", "pod/last")
	const pod = `{kind: Pod, name: last, spec: {labels: {app: last}, stop: {grace: 5m},
  containers: {app: {image: "` + helloImage + `", ports: {http: 9}, env: {VERSION: one}}}}}`
	c.apply(t, 1, "alice", join(pod+"\n", "{kind: Service, name: last, spec: {select: {app: last}, ports: {http: {port: 9}}}}\n",
		`{kind: Site, name: last, spec: {to: "last:http"}}`))
	before := c.awaitReady(t, 1, "last")

	// The test answers in the pod's place, so that it decides when the download ends.
	var listener net.Listener
	check(t, before.within(func() (err error) {
		listener, err = net.Listen("tcp6", "[::]:9")
		return err
	}))
	begun, ended := make(chan struct{}), make(chan struct{})
	end := sync.OnceFunc(func() { close(ended) })
	defer end()
	server := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/download" {
			close(begun)
			<-ended
		}
		fmt.Fprint(w, "served")
	})}
	go server.Serve(listener)
	defer server.Close()
	for n := 1; n <= machines; n++ {
		until(t, fmt.Sprintf("m%d serves the site", n), func() bool { return fetchFrom(c, n, "http://127.0.0.1/") == "served" })
	}

	var download net.Conn
	check(t, c.lab.Within(1, func() (err error) {
		download, err = net.Dial("tcp", "127.0.0.1:80")
		return err
	}))
	defer download.Close()
	fmt.Fprint(download, "GET /download HTTP/1.1\r\nHost: last.example.com\r\n\r\n")
	<-begun

	c.apply(t, 1, "alice", strings.Replace(pod, "VERSION: one", "VERSION: two", 1))
	forSeconds := regexp.MustCompile(`container has been running on m\d for [3-9]|has not yet replaced its old containers`)
	until(t, "the restart waits", func() bool { return forSeconds.MatchString(c.ask(t, before.machine(t), "", "why", "pod/last").out) })
	for n := 1; n <= machines; n++ {
		if got := fetchFrom(c, n, "http://127.0.0.1/"); got != "served" {
			t.Errorf("during the wait, m%d answers %q", n, got)
		}
	}

	end()
	c.await(t, 1, "last", "restarted", func(s seen) bool {
		return s.ready() && s.number("containers.app.pid") != before.number("containers.app.pid")
	})
}
