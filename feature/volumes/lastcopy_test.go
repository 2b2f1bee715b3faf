package volumes

import (
	"context"
	"io"
	"log/slog"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

// copied is a volume on m1 with a copy on m2, whose stores call each other.
type copied struct {
	home, spare *Store
	volume      host.Volume
	dir         string // of the home's data
	withdrawn   bool   // the home
}

func copiedVolume(t *testing.T) *copied {
	home, k, dir := holding(t)
	k.Wanted, k.Live.Live = true, true
	k.Live.Fields, k.Live.Status = api.Fields{"spec.copies": "1"}, api.Fields{"status.copies": api.List("m2")}
	c := &copied{home: home, spare: &Store{Dir: t.TempDir(), Known: home.Known}, volume: k.Live.Volume, dir: dir}
	for _, s := range []*Store{c.home, c.spare} {
		s.Log = slog.New(slog.DiscardHandler)
		s.Withdrawn = func(context.Context, string) bool { return c.withdrawn }
	}
	c.home.Dial, c.spare.Dial = serve(t, c.spare), serve(t, c.home)

	c.write(t, "old")
	c.round(t)
	return c
}

func serve(t *testing.T, s *Store) func(context.Context, string) (*Call, error) {
	const path = "/test/SendVolume"
	handle := func(ctx context.Context, stream *connect.BidiStream[apiv1.Chunk, apiv1.Chunk]) error {
		return s.Serve(ctx, crdt.MachineID{}, stream, func() {})
	}
	server := httptest.NewUnstartedServer(connect.NewBidiStreamHandler(path, handle))
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	return func(ctx context.Context, _ string) (*Call, error) {
		return connect.NewClient[apiv1.Chunk, apiv1.Chunk](server.Client(), server.URL+path).CallBidiStreamSimple(ctx)
	}
}

func (c *copied) write(t *testing.T, text string) {
	must(t, os.WriteFile(c.dir+"/rows", []byte(text), 0o600))
}

func (c *copied) round(t *testing.T) {
	t.Helper()
	_, err := c.home.Send(t.Context(), c.volume, host.Send{To: "m2"})
	must(t, err)
}

// wantOnly checks all data of the spare.
func (c *copied) wantOnly(t *testing.T, role record.Role, text string) {
	t.Helper()
	list := c.spare.List(t.Context(), nil)
	got, _ := os.ReadFile(list[0].Dir + "/rows")
	if len(list) != 1 || list[0].Role != role || string(got) != text {
		t.Errorf("the spare has %+v with %q; want only a %s with %q", list, got, role, text)
	}
}

func TestAHomeThatCanReadSendsItsLastCopyBeforeAFailover(t *testing.T) {
	c := copiedVolume(t)
	c.write(t, "paid")
	c.withdrawn = true
	before, _ := os.ReadFile(c.home.name(c.volume.Key).file())

	claim, err := c.spare.Hold(t.Context(), c.volume, failover(time.Now()))

	must(t, err)
	c.wantOnly(t, record.Home, "paid")
	if claim.Losses != "" {
		t.Errorf("the claim has the losses %q", claim.Losses)
	}
	if after, _ := os.ReadFile(c.home.name(c.volume.Key).file()); string(after) != string(before) {
		t.Error("the home has written its record, which a full disk refuses")
	}
}

func TestAFailoverWithoutTheLastCopyHasALoss(t *testing.T) {
	for name, fault := range map[string]func(*copied){
		"silent":     func(c *copied) { c.withdrawn = false },
		"returned":   func(c *copied) { c.home.Withdrawn = func(context.Context, string) bool { return false } },
		"unreadable": func(c *copied) { must(t, os.RemoveAll(c.dir)) },
		"cut off": func(c *copied) {
			c.home.Dial = func(context.Context, string) (*Call, error) { return nil, io.ErrClosedPipe }
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := copiedVolume(t)
			c.write(t, "paid")
			c.withdrawn = true
			fault(c)

			claim, err := c.spare.Hold(t.Context(), c.volume, failover(time.Now()))

			must(t, err)
			c.wantOnly(t, record.Home, "old")
			if got, want := claim.Losses.All()[0].Version(), c.volume.Claim.Version(c.volume.ID); got != want {
				t.Errorf("the lost writes are in %q, want %q", got, want)
			}
		})
	}
}

func TestAHomeThatReturnsAfterItsLastCopyGoesOnWithThatCopy(t *testing.T) {
	c := copiedVolume(t)
	c.withdrawn = true
	if !c.spare.fetchLastCopy(t.Context(), c.volume, "m2") {
		t.Fatal("no last copy")
	}

	c.write(t, "newer")
	c.round(t)
	c.wantOnly(t, record.Copy, "newer")
}

// abandoned is a call that ends after its announcement.
type abandoned struct{}

func (abandoned) Send(*apiv1.Chunk) error        { return nil }
func (abandoned) Receive() (*apiv1.Chunk, error) { return nil, io.EOF }

func TestARoundThatArrivesAfterALaterOneCostsNoNewCopy(t *testing.T) {
	c := copiedVolume(t)
	c.round(t)
	if err := c.spare.receiveFrom(t.Context(), round{Volume: c.volume, Number: 1}, abandoned{}, func() {}); err == nil {
		t.Error("the abandoned round has succeeded")
	}

	c.write(t, "newer")
	c.round(t)
	c.wantOnly(t, record.Copy, "newer")
}

func TestAHomeWhoseDiskWasRestoredDoesNotOverwriteItsCopy(t *testing.T) {
	c := copiedVolume(t)
	must(t, c.home.name(c.volume.Key).update(0, func(r *record.Record) error {
		r.Round = 0
		return nil
	}))
	c.write(t, "restored")
	c.round(t)

	list := c.spare.List(t.Context(), nil)
	if got, _ := os.ReadFile(list[0].Dir + "/rows"); len(list) != 2 || list[0].Role != record.Aside || string(got) != "old" {
		t.Errorf("the spare has %+v, the first with %q; want the old copy set aside", list, got)
	}
}

func TestALossLastsUntilAPersonChoosesData(t *testing.T) {
	lost := host.Losses("").With(host.Loss{Volume: "ab", Machine: "m3", Term: 1, Generation: 1, Copied: 1, Seconds: 1})
	afterShutdown := failover(time.Now())
	afterShutdown.LastCopy = true

	for want, h := range map[host.Losses]host.Hold{lost: afterShutdown, "": {Machine: "m2", From: host.FromEmpty}} {
		s := &Store{Dir: t.TempDir()}
		v := copyOf(t, s, "db", time.Now()).Volume
		v.Claim.Losses = lost
		if claim, err := s.Hold(t.Context(), v, h); err != nil || claim.Losses != want {
			t.Errorf("from %s: got %+v, %v; want %+v", h.From, claim.Losses, err, want)
		}
	}
}
