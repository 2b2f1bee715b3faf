package shares

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/host"
)

func TestOptionsBecomeParametersAndAttributes(t *testing.T) {
	address := netip.MustParseAddr("192.0.2.1")
	nfs := host.Share{Protocol: host.NFS, Server: "nas", Path: "/srv", Options: []string{"rw", "noexec", "addr=nas", "_netdev", "soft"}}
	got := requests(nfs, address)
	want := []string{"source=nas:/srv", "addr=192.0.2.1", "nosharecache", "soft", "vers=4.2"}
	if len(got) != 3 || !slices.Equal(got[0].parameters, want) {
		t.Errorf("NFS: %+v", got)
	}
	if want := unix.MOUNT_ATTR_NOEXEC | unix.MOUNT_ATTR_NOSUID | unix.MOUNT_ATTR_NODEV; got[0].attributes != want {
		t.Errorf("the attributes are %x, want %x", got[0].attributes, want)
	}

	smb := host.Share{Protocol: host.SMB, Server: "nas", Path: "/media", User: "ada", Password: "a,b=c"}
	if got := requests(smb, address); len(got) != 1 || !slices.Contains(got[0].parameters, "password=a,b=c") {
		t.Errorf("SMB: %+v", got)
	}
}

func TestClosedServerIsNamedAndLeavesNoDirectory(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(l.Addr().String())
	l.Close()

	m := in(t.TempDir())
	err = m.Mount(t.Context(), "pod", host.Share{ID: "id", Protocol: host.NFS, Server: "127.0.0.1", Port: port, Path: "/srv"})
	if err == nil || !strings.Contains(err.Error(), "can't reach the server") || len(names(m.dir)) > 0 {
		t.Errorf("got %v, and the directories %v", err, names(m.dir))
	}
}

func TestCallsToAHangingServerDoNotPileUp(t *testing.T) {
	m := in(t.TempDir())
	var begun atomic.Int32
	hang := func() error {
		begun.Add(1)
		<-t.Context().Done()
		return context.Canceled
	}
	for range 5 {
		if err := m.await(t.Context(), "dir", time.Millisecond, hang); !errors.Is(err, errNoAnswer) {
			t.Errorf("got %v", err)
		}
	}
	if n := begun.Load(); n > 1 {
		t.Errorf("%d calls wait", n)
	}
}

func TestVersionsOfNFS(t *testing.T) {
	for options, want := range map[string]string{
		"rw": "vers=4.0", "nolock": "vers=3", "nolock nfsvers=4.1": "nfsvers=4.1", "v3": "v3", "minorversion=1": "minorversion=1",
	} {
		list := requests(host.Share{Protocol: host.NFS, Options: strings.Fields(options)}, netip.MustParseAddr("192.0.2.1"))
		if last := list[len(list)-1].parameters; last[len(last)-1] != want {
			t.Errorf("with %s, the last attempt has %v; want %s", options, last, want)
		}
	}
}

func TestOutageLastsUntilAGoodAnswer(t *testing.T) {
	m := in(t.TempDir())
	dir := filepath.Join(m.dir, "pod", "id")
	want := func(at time.Time, cause error) {
		t.Helper()
		got := m.outagesAt(at)
		if (cause == nil) != (len(got) == 0) || (cause != nil && got[0] != Outage{"pod", "id", got[0].Since, cause}) {
			t.Errorf("got %v, want the cause %v", got, cause)
		}
	}

	began := time.Now()
	_ = m.observe(dir, func() error {
		want(began, nil)
		want(time.Now().Add(silence), errNoAnswer)
		return unix.ESTALE
	})
	_ = m.observe(dir, func() error {
		want(began, unix.ESTALE)
		return nil
	})
	want(time.Now().Add(silence), nil)
}
