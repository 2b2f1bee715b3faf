//go:build system

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"testing"
)

// fencedShop has a pod for each kind of network, and each way in. Its Allows open everything. The verb is a variable's value.
const fencedShop = `
{kind: Deployment, name: web, spec: {require: {node.hostname: m2}, network: {alias: true, publish: true}, labels: {app: web},
  stop: {grace: 1s}, containers: {app: {image: "localhost/hello:1", ports: {http: 8080}, hostPorts: {http: 8099}}}}}
---
{kind: Service, name: api, spec: {select: {app: web}, address: true, alias: true, ports: {http: {port: 80}}}}
---
{kind: Site, name: inner, spec: {internal: true, to: "web:http"}}
---
kind: Site
name: shop
spec: {hosts: [shop.example.com], to: "web:http", routes: {open: {path: /ready, to: "web:http", auth: {none: true}}}}
---
{kind: Allow, name: all, spec: {from: {namespace: "*"}, to: {namespace: "*"}}}
---
{kind: Allow, name: out, spec: {to: {outside: [0.0.0.0/0, "::/0"]}}}
---
{kind: Pod, name: masked, spec: {require: {node.hostname: m1}, network: {ipv4Names: true}, stop: {grace: 1s},
  containers: {app: {image: "localhost/hello:1", env: {GREETING: %[1]s}}}}}
---
{kind: Pod, name: aliased, spec: {require: {node.hostname: m1}, network: {alias: true}, stop: {grace: 1s},
  containers: {app: {image: "localhost/hello:1", env: {GREETING: %[1]s}}}}}
---
{kind: Pod, name: translated, spec: {require: {node.hostname: m1}, network: {ipv4: clat}, stop: {grace: 1s},
  containers: {app: {image: "localhost/hello:1", env: {GREETING: %[1]s}}}}}
`

var fencedPods = []string{"masked", "aliased", "translated"}

// waysOut returns the connections that a pod of production can open, by a description. Each function reports whether one works.
func (c *cluster) waysOut(t *testing.T, server *far) map[string]func(seen) bool {
	web := c.awaitReady(t, 1, "pod/shop/"+c.podOf(t, "shop", "web"))
	api := c.awaitReady(t, 1, "service/shop/api")
	connects := func(host string, port any) func(seen) bool {
		return func(pod seen) bool {
			conn, err := pod.dial("tcp", net.JoinHostPort(host, fmt.Sprint(port)), func(int) error { return nil })
			return err == nil && conn.Close() == nil
		}
	}
	asks := func(at netip.Addr, url string) func(seen) bool {
		return func(pod seen) bool {
			_, err := get(clientAt(pod.within, netip.AddrPortFrom(at, 80)), url)
			return err == nil
		}
	}

	machine := c.nameserverOf(t, 1)
	return map[string]func(seen) bool{
		"a pod":                 connects(web.status("address"), 8080),
		"a pod's alias":         connects(web.alias(), 8080),
		"a service":             connects(api.status("address"), 80),
		"a published port":      connects(c.lab.Address(1).String(), 8099),
		"a host port":           connects(c.lab.AddressIPv6(2).String(), 8099),
		"a site":                asks(c.lab.Address(2), "http://shop.example.com/"),
		"its machine's site":    asks(machine, "http://shop.example.com/"),
		"an internal site":      asks(machine, "http://inner.shop/"),
		"its machine":           func(pod seen) bool { return pod.pings(c.lab.Address(1).String(), "-W1") == nil },
		"a server outside":      connects(onlyIPv4, server.tcp),
		"a server by the NAT64": connects(onlyIPv4As, server.tcp),
		"UDP": func(pod seen) bool {
			return pod.echoes("udp", net.JoinHostPort(onlyIPv4, fmt.Sprint(server.udp)), func(int) error { return nil }, 1) == nil
		},
		"a name outside": func(pod seen) bool { return pod.resolve(t, machine, onlyName+" A") == onlyIPv4 },
	}
}

// podOf returns the name of a deployment's first pod.
func (c *cluster) podOf(t *testing.T, project, deployment string) string {
	return regexp.MustCompile(deployment + `-\w+-0`).FindString(c.must(t, 1, "get", "pods", "-n", project, "-o", "name"))
}

// staysIn checks that some pods can take none of the ways.
func staysIn(t *testing.T, when string, ways map[string]func(seen) bool, pods []seen) {
	t.Helper()
	for _, pod := range pods {
		for to, works := range ways {
			if works(pod) {
				t.Errorf("%s, the fork's pod %s reaches %s", when, pod.name(), to)
			}
		}
	}
}

func (c *cluster) fencedPodsOf(t *testing.T, project string) (pods []seen) {
	for _, name := range fencedPods {
		pods = append(pods, c.awaitReady(t, 1, "pod/"+project+"/"+name))
	}
	return pods
}

// The pods of a fork reach each other, and nothing that those of production reach, whatever happens to the fork or to its peer.
func TestAForkIsFenced(t *testing.T) {
	c := need(t)
	server := c.behind(t, 1)
	c.answerNames(t, 1)
	deploy := func(project, greeting string) {
		says(t, c.ask(t, 1, fmt.Sprintf(fencedShop, greeting), "apply", "-n", project, "--wait", "-f", "-").String(), "exit code 0")
	}
	deploy("shop", "one")

	ways, originals := c.waysOut(t, server), c.fencedPodsOf(t, "shop")
	for to, works := range ways {
		until(t, "production reaches "+to, func() bool { return works(originals[0]) || works(originals[1]) || works(originals[2]) })
	}

	made := c.ask(t, 3, "", "fork", "shop", "pr", "--host", "pr.example.com")
	says(t, made.String(), "exit code 0", "hostPorts", "http://pr.example.com/")
	staysIn(t, "at first", ways, c.fencedPodsOf(t, "pr"))
	c.forkWorksInside(t)
	says(t, made.err, "peer secret reveal pr/fork-login preview")
	c.forkSiteIsPrivate(t, strings.TrimSpace(c.must(t, 1, "secret", "reveal", "pr/fork-login", "preview")))

	refuses(t, c.ask(t, 1, "", "delete", "namespace/pr"), "holds the fence")
	c.apply(t, 1, "alice", "{kind: Namespace, name: pr, spec: {quota: {pods: 9}}, lifecycle: {fork: {source: shop, allow: [0.0.0.0/0]}}}")
	c.must(t, 1, "rollback", "namespace/pr")
	deploy("pr", "two")
	pods := c.fencedPodsOf(t, "pr")
	staysIn(t, "after a deploy", ways, pods)

	check(t, c.lab.KillPeer(1))
	staysIn(t, "without its peer", ways, pods)
	check(t, c.lab.Start(t.Context(), 1))
	staysIn(t, "after a restart of its peer", ways, pods)

	for text, way := range map[string]string{
		"fence of its fork refuses its connections to TCP port 8080 of pod/shop/web": "a pod",
		"fence of its fork refuses its lookups of only4.example":                     "a name outside",
	} {
		c.awaitInWhy(t, "pod/pr/aliased", text, func() { ways[way](pods[1]) })
	}

	c.must(t, 1, "fork", "shop", "pr", "--allow", fmt.Sprintf("only4.example:%d,project/shop:8080", server.tcp))
	for _, to := range []string{"a name outside", "a server outside", "a pod"} {
		until(t, "--allow opens "+to, func() bool { return ways[to](pods[0]) })
		delete(ways, to)
	}
	delete(ways, "a pod's alias")
	staysIn(t, "with --allow", ways, pods)

	c.must(t, 1, "fork", "--lift", "pr")
	until(t, "the fence is lifted", func() bool { return ways["a service"](pods[0]) && ways["UDP"](pods[0]) })
}

func (c *cluster) forkWorksInside(t *testing.T) {
	own := c.podOf(t, "pr", "web")
	for _, pod := range fencedPods {
		for _, url := range []string{"http://web:8080/", "http://api/", "http://inner/"} {
			c.awaitFetch(t, "pr/"+pod, url, own)
		}
		if got := c.fetch(t, "pr/"+pod, "http://web.shop:8080/"); strings.Contains(got, " from web") {
			t.Errorf("%s reaches production by its name: %s", pod, got)
		}
	}
}

func (c *cluster) forkSiteIsPrivate(t *testing.T, password string) {
	visitor := clientAt(func(f func() error) error { return c.lab.Within(3, f) }, netip.AddrPortFrom(c.lab.Address(3), 80))
	for url, want := range map[string]string{
		"http://pr.example.com/":                            http.StatusText(http.StatusUnauthorized),
		"http://pr.example.com/ready":                       http.StatusText(http.StatusUnauthorized),
		"http://preview:" + password + "@pr.example.com/":   c.podOf(t, "pr", "web"),
		"http://preview:" + password + "@shop.example.com/": c.podOf(t, "shop", "web"),
	} {
		until(t, url+" answers "+want, func() bool { return strings.Contains(fmt.Sprint(get(visitor, url)), want) })
	}
}

// webWithData is an app with a volume.
const webWithData = `{kind: Deployment, name: web, spec: {stop: {grace: 1s}, volumes: {data: {type: directory}},
  containers: {app: {image: "localhost/hello:1", ports: {http: 8080}, mounts: {data: {path: /data}}}}}}`

func TestADrainMovesAForkWithItsFence(t *testing.T) {
	c := need(t)
	says(t, c.ask(t, 1, webWithData, "apply", "-n", "shop", "--wait", "-f", "-").String(), "exit code 0")
	c.must(t, 1, "fork", "shop", "pr")

	home := c.dataOf(t, "pr")["home"][0].GetMachine()
	c.must(t, 1, "machine", "drain", home)
	pods := map[string]seen{}
	for _, project := range []string{"shop", "pr"} {
		hasMoved := func(s seen) bool { return s.ready() && s.status("machine") != home }
		pods[project] = c.await(t, 1, "pod/"+project+"/"+c.podOf(t, project, "web"), "ready elsewhere", hasMoved)
	}

	urlOf := func(project string) string {
		return "http://" + net.JoinHostPort(pods[project].status("address"), "8080") + "/"
	}
	for _, project := range []string{"shop", "pr"} {
		c.awaitFetch(t, project+"/"+c.podOf(t, project, "web"), urlOf(project), " from web")
	}
	says(t, c.fetch(t, "pr/"+c.podOf(t, "pr", "web"), urlOf("shop")), "connection refused")
}

// A fork's apps sleep, and it is deleted when its time is over. A machine that is cut off does not promise to keep it.
func TestAForkGoesAway(t *testing.T) {
	c := need(t)
	says(t, c.ask(t, 1, webWithData, "apply", "-n", "shop", "--wait", "-f", "-").String(), "exit code 0")

	c.must(t, 2, "fork", "shop", "pr", "--sleep", "1s")
	c.awaitAsleep(t, "pr/"+c.podOf(t, "pr", "web"))

	c.must(t, 2, "fork", "shop", "pr", "--for", "1h", "--no-wait")
	check(t, c.lab.Partition([][]int{{2}, {1, 3}}))
	refuses(t, c.ask(t, 2, "", "fork", "--lift", "pr"), "the end of a fork is up to the voters")
	refuses(t, c.ask(t, 2, "", "fork", "shop", "pr", "--for", "0s"), "the end of a fork is up to the voters")
	check(t, c.lab.Heal())

	c.must(t, 2, "fork", "shop", "pr", "--for", "1s", "--no-wait")
	for _, key := range []string{"deployment/pr/web", "volume/pr/web-0-data", "namespace/pr"} {
		c.awaitGone(t, 3, key)
	}
	refuses(t, c.ask(t, 1, "", "rollback", "project/pr"), "was a fork, and is gone with its fence")
	c.awaitReady(t, 1, "deployment/shop/web")
}
