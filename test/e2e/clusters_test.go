//go:build system

package e2e

import (
	"strings"
	"testing"
)

// project applies a Compose file of software that forms its own cluster, and deletes it after the test.
func (c *cluster) project(t *testing.T, file string) {
	t.Helper()
	file = "testdata/clusters/" + file
	t.Cleanup(func() { c.must(t, 1, "delete", "-f", file) })
	c.whole(t)
	c.must(t, 1, "apply", "-f", file)
}

// awaitOutput waits until a command in a pod prints a text.
func (c *cluster) awaitOutput(t *testing.T, pod, command, want string) {
	t.Helper()
	until(t, pod+": "+command+" prints "+want, func() bool {
		return strings.Contains(c.ask(t, 1, "", "exec", pod, "--", "/usr/bin/sh", "-c", "PATH=/usr/bin; "+command).out, want)
	})
}

func TestEtcdFormsAndRecoversFromTheLossOfItsMajority(t *testing.T) {
	c := need(t)
	c.remove(t, "volume/etcd/aa", "volume/etcd/bb", "volume/etcd/cc")
	c.project(t, "etcd.yaml")
	for _, member := range []string{"a", "b", "c"} {
		c.awaitReady(t, 1, "deployment/etcd/"+member)
	}
	c.awaitOutput(t, "deployment/etcd/a", "etcdctl put key kept", "OK")

	for _, member := range []string{"b", "c"} {
		c.must(t, 1, "stop", "deployment/etcd/"+member)
	}
	c.await(t, 1, "deployment/etcd/a", "unhealthy", func(s seen) bool { return s.number("ready") == 0 })
	for _, member := range []string{"b", "c"} {
		c.must(t, 1, "start", "deployment/etcd/"+member)
	}

	for _, member := range []string{"a", "b", "c"} {
		c.awaitReady(t, 1, "deployment/etcd/"+member)
		c.awaitOutput(t, "deployment/etcd/"+member, "etcdctl get key", "kept")
	}
}

func TestSentinelFailsOverWhileAMachineIsOff(t *testing.T) {
	c := need(t)
	c.label(t, "m1", "rest")
	c.label(t, "m2", "rest")
	c.label(t, "m3", "primary")
	c.project(t, "sentinel.yaml")
	replica := c.awaitReady(t, 1, "pod/cache/"+c.awaitReady(t, 1, "deployment/cache/replica").status("slots.0.pod"))
	c.awaitReady(t, 1, "deployment/cache/sentinel")

	const client = "deployment/cache/replica"
	c.awaitOutput(t, client, "redis-cli -h primary set key kept; redis-cli get key", "kept")
	for _, sentinel := range []string{"sentinel-0", "sentinel-1", "sentinel-2"} {
		ask := "redis-cli -h " + sentinel + ".sentinel -p 26379 "
		c.awaitOutput(t, client, ask+"info sentinel", "slaves=1,sentinels=3")
		c.awaitOutput(t, client, ask+"sentinel replicas main", "master-link-status\nok")
	}

	c.laboratory(t, "kill", "3")
	c.awaitOutput(t, client, "redis-cli -h sentinel -p 26379 sentinel get-master-addr-by-name main", replica.alias()+"\n")
	c.awaitOutput(t, client, "redis-cli append key too; redis-cli get key", "kepttoo")
}
