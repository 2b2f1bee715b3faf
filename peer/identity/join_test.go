package identity

import (
	"bytes"
	"crypto/ed25519"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
)

// longChain returns a cluster in which each machine sponsored the next.
func longChain(t testing.TB, n int) (*world, string) {
	w := newWorld()
	must(t, w.begin("m0"))
	last := "m0"
	for i := 1; i < n; i++ {
		next := "m" + string(rune('0'+i))
		must(t, w.invite(last, last, next, time.Hour))
		_, err := w.join(joining{machine: next, token: next, at: last})
		must(t, err)
		last = next
	}
	return w, last
}

// TestHello shows that the chain of a machine far from the root proves the cluster, but not with a
// missing link or for another key.
func TestHello(t *testing.T) {
	w, last := longChain(t, 6)
	l := w.logs[last]
	server := publicOf(w.key(last))
	hello, err := l.Hello(server)
	must(t, err)
	must(t, hello.Verify(l.Cluster().Prefix(), server))
	if len(hello.Chain) != 11 || len(hello.Chain) >= l.Len() {
		t.Fatalf("a chain of %d records, of %d", len(hello.Chain), l.Len())
	}
	for i := range hello.Chain {
		broken := Hello{Genesis: hello.Genesis, Chain: slices.Delete(slices.Clone(hello.Chain), i, i+1)}
		if err := broken.Verify(l.Cluster().Prefix(), server); CodeOf(err) != api.WrongCluster {
			t.Fatalf("without record %d of the chain: %v", i, err)
		}
	}
	if err := hello.Verify(l.Cluster().Prefix(), publicOf(w.key("impostor"))); CodeOf(err) != api.WrongCluster {
		t.Fatalf("another's key: %v", err)
	}
	if err := hello.Verify([16]byte{1}, server); CodeOf(err) != api.WrongCluster {
		t.Fatalf("another cluster: %v", err)
	}
}

// TestHelloForged shows that neither a forged genesis with the cluster's name nor a stranger's own
// records make a valid chain.
func TestHelloForged(t *testing.T) {
	w, last := longChain(t, 2)
	l := w.logs[last]
	server := w.key("impostor")
	g := l.Genesis()
	g.Root = publicOf(server)
	own, err := SignRecord(g.ID(), server, nil, 0, Admit{PublicKey: publicOf(server), Name: "m"})
	must(t, err)
	forged := Hello{Genesis: g, Chain: [][]byte{own.Bytes()}}
	if err := forged.Verify(l.Cluster().Prefix(), publicOf(server)); CodeOf(err) != api.WrongCluster {
		t.Fatalf("a genesis of its own: %v", err)
	}
	chain := l.Chain(w.id(last))
	for _, body := range []Body{
		Admit{PublicKey: publicOf(server), Name: "m"},
		Grant{TokenKey: publicOf(server), Sponsor: IDOf(publicOf(server))},
	} {
		rec, err := SignRecord(l.Cluster(), server, nil, 0, body)
		must(t, err)
		chain = append(chain, rec.Bytes())
	}
	if err := (Hello{Genesis: l.Genesis(), Chain: chain}).Verify(l.Cluster().Prefix(), publicOf(server)); CodeOf(err) != api.WrongCluster {
		t.Fatalf("records of a stranger: %v", err)
	}
}

// redemption returns a correct request at m1 with a token of its own.
func redemption(t *testing.T, w *world) Redemption {
	t.Helper()
	must(t, w.invite("m1", "m1", "t", time.Hour))
	hello, err := w.logs["m1"].Hello(publicOf(w.key("m1")))
	must(t, err)
	n := Newcomer{Token: w.tokens["t"], Key: w.key("new"), Name: "new"}
	req, err := n.Request(hello, publicOf(w.key("m1")), [32]byte{7}, w.now)
	must(t, err)
	return Redemption{Request: req, PeerKey: req.PublicKey, Binding: [32]byte{7}, Now: w.now}
}

// TestRedeemForged shows that a request is only valid for the token, the key, the name and the
// channel that it was made for.
func TestRedeemForged(t *testing.T) {
	for _, tc := range []struct {
		name   string
		change func(*world, *Redemption)
		want   string
	}{
		{"as it should be", func(*world, *Redemption) {}, ""},
		{"another channel", func(_ *world, r *Redemption) { r.Binding[0]++ }, api.TokenInvalid},
		{"another name", func(_ *world, r *Redemption) { r.Request.Name = "else" }, api.TokenInvalid},
		{"another key", func(w *world, r *Redemption) {
			r.Request.PublicKey = publicOf(w.key("thief"))
			r.PeerKey = r.Request.PublicKey
		}, api.TokenInvalid},
		{"a key that the connection did not prove", func(w *world, r *Redemption) { r.PeerKey = publicOf(w.key("thief")) }, api.Invalid},
		{"a token that was never granted", func(w *world, r *Redemption) {
			r.Request.TokenKey = publicOf(w.key("own"))
			r.Request.Proof = ed25519.Sign(w.key("own"), proofContent(w.logs["m1"].Cluster(), r.Request.PublicKey, "new", r.Binding))
		}, api.TokenInvalid},
		{"no proof", func(_ *world, r *Redemption) { r.Request.Proof = nil }, api.TokenInvalid},
		{"a clock at zero", func(_ *world, r *Redemption) { r.Request.ClockUnixMillis = 0 }, api.ClockSkew},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := twoMachines(t)
			r := redemption(t, w)
			before := w.logs["m1"].Digest()
			tc.change(w, &r)
			_, err := w.logs["m1"].Redeem(w.key("m1"), r)
			if CodeOf(err) != tc.want {
				t.Fatalf("error %v, want code %q", err, tc.want)
			}
			if err != nil && w.logs["m1"].Digest() != before {
				t.Fatal("a refused request changed the log")
			}
		})
	}
}

// TestSponsorTwice shows that both machines are visible if a sponsor was restored to an older state
// and redeems a token twice. A record is refused if its issuer knew of the first use.
func TestSponsorTwice(t *testing.T) {
	w := twoMachines(t)
	r := redemption(t, w)
	l := w.logs["m1"]
	restored, err := OpenLog(l.Genesis(), l.Since(0))
	must(t, err)
	_, err = l.Redeem(w.key("m1"), r)
	must(t, err)

	n := Newcomer{Token: w.tokens["t"], Key: w.key("second"), Name: "second"}
	hello, err := restored.Hello(publicOf(w.key("m1")))
	must(t, err)
	r.Request, err = n.Request(hello, publicOf(w.key("m1")), r.Binding, w.now)
	must(t, err)
	r.PeerKey = r.Request.PublicKey
	recs, err := restored.Redeem(w.key("m1"), r)
	must(t, err)
	for _, rec := range recs {
		_, err := l.Add(rec.Bytes())
		must(t, err)
	}
	for _, name := range []string{"new", "second"} {
		if _, ok := l.Snapshot().ByName(name); !ok {
			t.Fatalf("machine %s is not shown", name)
		}
	}
	grant := recs[0].Body.(Admit)
	rec, err := l.Sign(w.key("m1"), w.clock(), grant)
	must(t, err)
	if why := l.Snapshot().judge.preview(l.place(rec)); why != "its grant was used before" {
		t.Fatalf("knowingly a third time: %q", why)
	}
}

// TestStampsAreNotUsedUp shows that later records are possible, and are ordered later, after one
// with the greatest stamp.
func TestStampsAreNotUsedUp(t *testing.T) {
	w := twoMachines(t)
	l := w.logs["m1"]
	greedy, err := l.Sign(w.key("m2"), maxStamp, Rename{Machine: w.id("m2"), Name: "greedy"})
	must(t, err)
	_, err = l.Add(greedy.Bytes())
	must(t, err)
	_, err = l.RenameMachine(w.key("m1"), w.clock(), w.id("m2"), "m2")
	must(t, err)
	if m, _ := l.Snapshot().ByID(w.id("m2")); m.Name != "m2" {
		t.Errorf("the machine is named %q after it was renamed to m2", m.Name)
	}
	_, err = l.RemoveMachine(w.key("m1"), w.clock(), Remove{Machine: w.id("m2")})
	must(t, err)
}

func TestBeginRefuses(t *testing.T) {
	good := BeginConfig{Name: "c", MachineName: "m", RootKey: testKey("root"), MachineKey: testKey("m")}
	if l, err := Begin(good, newWorld()); err != nil || !l.Genesis().isRoot(IDOf(publicOf(good.RootKey))) {
		t.Fatalf("%v", err)
	}
	for name, change := range map[string]func(*BeginConfig){
		"no root key":      func(c *BeginConfig) { c.RootKey = nil },
		"one key for both": func(c *BeginConfig) { c.MachineKey = c.RootKey },
		"bad cluster name": func(c *BeginConfig) { c.Name = "A b" },
		"no machine name":  func(c *BeginConfig) { c.MachineName = "" },
	} {
		c := good
		change(&c)
		if _, err := Begin(c, newWorld()); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

// TestRepliesStayReadable shows that replies can be decoded however many peers and addresses there are.
func TestRepliesStayReadable(t *testing.T) {
	w := twoMachines(t)
	peers := slices.Repeat([]Peer{{w.id("m1"), "[fd00::1]:7946"}}, 2*maxPeers)
	welcome, err := ParseJoinReply(w.logs["m1"].Welcome(peers).Bytes())
	must(t, err)
	if len(welcome.Peers) != maxPeers || welcome.Peers[0] != peers[0] || welcome.Warning == "" {
		t.Fatalf("%d peers, warning %q", len(welcome.Peers), welcome.Warning)
	}
	refusal := &Refusal{Code: api.NotSponsor, Message: "m", Sponsor: w.id("m1"), Addresses: slices.Repeat([]string{"m1:1"}, 50)}
	reply, err := ParseJoinReply(JoinReply{Refusal: refusal}.Bytes())
	must(t, err)
	if len(reply.Refusal.Addresses) != maxTokenAddress || reply.Refusal.Sponsor != w.id("m1") {
		t.Fatalf("%+v", reply.Refusal)
	}
}

// TestWelcomeInPages shows that a log of any size reaches a newcomer, in messages of a bounded size.
func TestWelcomeInPages(t *testing.T) {
	whole := JoinReply{Warning: "w"}
	for i := range 200 {
		whole.Records = append(whole.Records, bytes.Repeat([]byte{byte(i)}, MaxRecord))
	}
	var records [][]byte
	pages := whole.Pages()
	for i, page := range pages {
		read, err := ParseJoinReply(page.Bytes())
		must(t, err)
		if last := i == len(pages)-1; read.More == last || last != (read.Warning == "w") {
			t.Errorf("page %d of %d: more %v, warning %q", i+1, len(pages), read.More, read.Warning)
		}
		records = append(records, read.Records...)
	}
	if !slices.EqualFunc(records, whole.Records, bytes.Equal) {
		t.Errorf("%d records arrive of %d", len(records), len(whole.Records))
	}
}
