//go:build system

package e2e

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"
)

// An Allow with to.outside limits where its pods connect, with either kind of IPv4, as soon as they run and through a
// restart of the peer. It closes nothing else.
func TestAllowLimitsConnectionsToTheOutside(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/masked", "pod/translated", "allow/nothing", "allow/server")
	server := c.behind(t, 1)
	c.answerNames(t, 1)
	spec := func(name, ipv4 string) string {
		more := "  labels: {app: limited}\n  network: {ipv4: " + ipv4 + "}\n"
		return podSpec{name: name, args: serve, require: "node.hostname: m1", more: more}.String()
	}
	const allow = "kind: Allow\nname: %s\nspec:\n  from: {labels: {app: limited}}\n  to: {outside: [%s]}\n"

	c.apply(t, 1, "alice", join(fmt.Sprintf(allow, "nothing", ""), spec("masked", "masquerade"), spec("translated", "clat")))
	masked, translated := c.awaitReady(t, 1, "masked"), c.awaitReady(t, 1, "translated")
	connect := func(pod seen, address string) error {
		return pod.uploads("tcp", net.JoinHostPort(address, fmt.Sprint(server.tcp)), 1)
	}
	all := func(want error) bool {
		return errors.Is(connect(masked, onlyIPv4), want) && errors.Is(connect(translated, onlyIPv4), want) &&
			errors.Is(connect(translated, onlyIPv4As), want)
	}

	if !all(syscall.ECONNREFUSED) {
		t.Error("a new pod's connection is not refused")
	}
	c.awaitFetch(t, "masked", translated.url(t), "hello from translated")
	until(t, "names resolve", func() bool { return translated.resolve(t, c.nameserver(t, translated), onlyName+" AAAA") == onlyIPv4As })
	for _, name := range []string{"masked", "translated"} {
		sentence := whyOnly(fmt.Sprintf("TCP port %d of %s are refused by the limits of allow/nothing", server.tcp, onlyIPv4))
		until(t, "why names the refusal of "+name, func() bool {
			return all(syscall.ECONNREFUSED) && sentence.MatchString(c.ask(t, 1, "", "why", "pod/"+name, "-o", "json").out)
		})
	}

	check(t, c.lab.KillPeer(1))
	started := make(chan error, 1) // the only result
	go func() { started <- c.lab.Start(t.Context(), 1) }()
	until(t, "the new peer refuses the connections", func() bool {
		hasStarted := len(started) > 0
		if connect(masked, onlyIPv4) == nil {
			t.Error("the masked pod gets through while its peer starts")
		}
		err := connect(translated, onlyIPv4)
		if err == nil {
			t.Error("the translated pod gets through while its peer starts")
		}
		return hasStarted && errors.Is(err, syscall.ECONNREFUSED)
	})
	check(t, <-started)

	c.apply(t, 1, "alice", fmt.Sprintf(allow+"  ports: {sink: {port: %d}}\n", "server", "198.51.100.0/24", server.tcp))
	until(t, "a second Allow opens the port", func() bool { return all(nil) })
	if err := translated.echoes("udp", net.JoinHostPort(onlyIPv4, fmt.Sprint(server.udp)), func(int) error { return nil }, 1); err == nil {
		t.Error("another port is open too")
	}
}
