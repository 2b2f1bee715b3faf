//go:build system

package e2e

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

// engine is a database of this computer, which a pod runs from mounted directories.
type engine struct {
	name, script, port string
	// ask sends a request on a new connection, and returns the last value of the answer.
	ask func(net.Conn, string) (string, error)
	// gaps counts the missing rows below the highest one.
	insert, gaps string
}

var postgres = engine{
	name: "pg", port: "5432", ask: askPostgres,
	script: `PATH=$PATH:$(echo /usr/lib/postgresql/*/bin | tr " " :); export PGDATA=/data/pg; ` +
		`test -d $PGDATA || { initdb -N && echo host all all all trust >>$PGDATA/pg_hba.conf && sync -f /data; }; exec postgres -h "*" -k ""`,
	insert: "create table if not exists t (n int); insert into t values (%d)", gaps: "select max(n) - count(distinct n) from t",
}

var redis = engine{
	name: "redis", port: "6379", ask: askRedis, insert: "zadd t %d %[1]d",
	gaps:   `eval "return redis.call('zrange', 't', -1, -1)[1] - redis.call('zcard', 't')" 0`,
	script: "exec redis-server --dir /data --appendonly yes --appendfsync always --protected-mode no",
}

func askRedis(c net.Conn, request string) (string, error) {
	fmt.Fprintf(c, "%s\r\n", request)
	line, err := bufio.NewReader(c).ReadString('\n')
	if !strings.HasPrefix(line, ":") {
		return "", cmp.Or(err, errors.New(line))
	}
	return strings.TrimSpace(line[1:]), err
}

func askPostgres(c net.Conn, request string) (value string, err error) {
	frame := func(body string) []byte {
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(body)+4)), body...)
	}
	fmt.Fprintf(c, "%sQ%s", frame("\x00\x03\x00\x00user\x00nobody\x00database\x00postgres\x00\x00"), frame(request+"\x00"))
	for ready := 0; ready < 2; {
		var head [5]byte
		if _, err := io.ReadFull(c, head[:]); err != nil {
			return "", err
		}
		body := make([]byte, binary.BigEndian.Uint32(head[1:])-4)
		switch _, err := io.ReadFull(c, body); {
		case err != nil || head[0] == 'E':
			return "", fmt.Errorf("%q, %v", body, err)
		case head[0] == 'D':
			value = string(body[6:])
		case head[0] == 'Z':
			ready++
		}
	}
	return value, nil
}

// programMounts returns the mounts with which a container runs the programs of this computer.
func programMounts() string {
	var mounts []string
	for i, dir := range []string{"/usr", "/bin", "/lib", "/lib64", "/etc/passwd"} {
		if _, err := os.Stat(dir); err == nil {
			mounts = append(mounts, fmt.Sprintf("m%d: {machine: %s, path: %[2]s, readonly: true}", i, dir))
		}
	}
	return strings.Join(mounts, ", ")
}

// spec returns a deployment with the given fields of its volume.
func (e engine) spec(volume string) string {
	return e.specWith(volume, helloImage, programMounts())
}

// specWith is like spec, for an image and its further mounts.
func (e engine) specWith(volume, image, mounts string) string {
	mounts = "data: {path: /data}, " + mounts
	return fmt.Sprintf(`{kind: Deployment, name: %s, spec: {stop: {signal: SIGINT}, volumes: {data: {%s}}, containers: {app: {image: %q, user: "65534",
  command: [/bin/sh, -c, %q], ports: {db: %s}, probes: {readiness: {tcp: %[5]s}}, mounts: {%s}}}}}`+"\n",
		e.name, volume, image, e.script, e.port, mounts)
}

// writer inserts the rows 1, 2, 3 and so on into a database, from one machine. It repeats each until it is acknowledged.
type writer struct {
	engine
	c       *cluster
	from    int
	address atomic.Value
	acked   atomic.Int64
	pause   atomic.Int64 // the longest time between two rows
	times   sync.Map     // when each row was acknowledged, by its number
}

func (c *cluster) writer(t *testing.T, e engine, from int) *writer {
	w := &writer{engine: e, c: c, from: from}
	w.locate(t)
	w.start(t)
	return w
}

// start writes until the test ends.
func (w *writer) start(t testing.TB) {
	ended := make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		for last := time.Now(); syncs.After(t.Context(), 20*time.Millisecond); {
			if _, err := w.call(fmt.Sprintf(w.insert, w.acked.Load()+1)); err == nil {
				w.pause.Store(max(w.pause.Load(), int64(time.Since(last))))
				w.times.Store(w.acked.Load()+1, time.Now())
				w.acked.Add(1)
				last = time.Now()
			}
		}
	}()
}

func (w *writer) locate(t *testing.T) {
	w.address.Store(net.JoinHostPort(w.c.awaitReady(t, w.from, "deployment/"+w.name).status("address"), w.port))
}

func (w *writer) call(request string) (string, error) {
	var c net.Conn
	err := w.c.lab.Within(w.from, func() (err error) {
		c, err = net.DialTimeout("tcp", w.address.Load().(string), 200*time.Millisecond)
		return err
	})
	if err != nil {
		return "", err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(3 * time.Second))
	return w.ask(c, request)
}

// missing waits for further rows, and returns how many acknowledged ones are missing.
func (w *writer) missing(t testing.TB) int64 {
	t.Helper()
	begin, n := w.acked.Load(), int64(0)
	until(t, w.name+" takes rows", func() bool {
		if w.acked.Load() < begin+10 {
			return false
		}
		gaps, _ := w.call(w.gaps)
		_, err := fmt.Sscan(gaps, &n)
		return err == nil
	})
	return n
}

func (w *writer) keepsAll(t *testing.T, after string) {
	t.Helper()
	if n := w.missing(t); n > 0 {
		t.Fatalf("%s has lost %d rows by %s", w.name, n, after)
	}
	t.Logf("%s, %s: %d rows, longest pause %s", w.name, after, w.acked.Load(), time.Duration(w.pause.Swap(0)).Round(time.Millisecond))
}
