package shipping

import (
	"bufio"
	"net"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/feature/logs/logtest"
	"starling.dev/starling/lifecycle/finding"
)

func TestLinesWaitWhileABalancerHasNoServer(t *testing.T) {
	t.Parallel()
	balancer, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	check(t, err)
	defer balancer.Close()
	check(t, balancer.SetDeadline(time.Now().Add(time.Minute)))

	m := logtest.New(t, 1<<20)
	m.Write("web-0", 1, 1, logtest.Line(time.Now(), "first"))
	s, _ := ship(t, m, map[string]string{"syslog": "tcp://" + balancer.Addr().String()})

	for range failuresToReport {
		conn, err := balancer.Accept()
		check(t, err)
		if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.HasSuffix(line, " first\n") {
			t.Fatalf("got %q, %v", line, err)
		}
		time.AfterFunc(20*refusalWithin, func() { conn.Close() })
	}
	awaitFinding(t, s, finding.LogShippingFailed, balancer.Addr().String())
}

func TestOnlyRepeatedHangupsOfBusyYoungConnectionsAreALoss(t *testing.T) {
	for _, c := range []struct {
		age, idle time.Duration
		times     int
		want      bool
	}{
		{time.Minute, time.Second, 3, true}, {time.Minute, time.Second, 2, false},
		{time.Minute, time.Minute, 3, false}, {time.Hour, time.Second, 3, false},
	} {
		now, got := time.Unix(0, 0), false
		h := hangups{opened: now.Add(-c.age), used: now.Add(-c.idle)}
		for range c.times {
			got = h.record(now)
		}
		if got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
