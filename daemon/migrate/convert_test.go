package migrate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/vault"
)

// extended is the frozen cluster, to which a test adds further objects.
type extended struct {
	*cluster
	t     *testing.T
	cfg   Config
	clock uint64
}

func extend(t *testing.T, machine string) *extended {
	cfg := thaw(t, machine)
	return &extended{cluster: must(readCluster(t.Context(), cfg, t.TempDir())), t: t, cfg: cfg, clock: identity.ClockAt(cfg.Now) - 1000}
}

func (e *extended) apply(c crdt.Change) {
	e.t.Helper()
	e.clock++
	c.HLC, c.Level, c.At.Machine = e.clock, 1, e.self.id
	if applied := e.state.Apply(c, c.ID()); applied.Outcome != crdt.Took {
		e.t.Fatal(applied.Reason)
	}
}

func (e *extended) create(author string, ref crdt.Ref, f api.Fields) *crdt.Object {
	e.apply(crdt.Change{Object: ref, Author: author, Ops: append([]crdt.Op{{Kind: crdt.OpCreate}}, sets(f)...)})
	o, _ := e.state.Object(ref)
	return o
}

// edit changes an object as it was seen, so that two edits of one snapshot are concurrent.
func (e *extended) edit(author string, seen *crdt.Object, ops ...crdt.Op) {
	e.apply(crdt.Change{Object: seen.Ref(), Incarnation: seen.ID(), Parents: seen.Heads(), Author: author, Ops: ops})
}

func sets(f api.Fields) []crdt.Op { return registry.Ops(api.Diff(nil, f)) }

// convert writes the new directory, whose path it leaves in e.cfg.
func (e *extended) convert() error {
	dir := e.t.TempDir()
	volumes, err := e.volumes()
	if err == nil {
		err = writeLead(e.cfg, e.cluster, volumes, dir)
	}
	e.cfg.Dir = dir
	return err
}

func (e *extended) converted() (*crdt.State, *identity.Log) {
	e.t.Helper()
	if err := e.convert(); err != nil {
		e.t.Fatal(err)
	}
	return stored(e.t, e.cfg)
}

func TestConcurrentEditsMergeAsBefore(t *testing.T) {
	e := extend(t, "m1")
	web, front, note := find(t, e.state, "pod/web"), find(t, e.state, "site/front"), find(t, e.state, "note/first")
	e.edit("user:alice", web, sets(api.Fields{"spec.partition": `"pinned"`})...)
	e.edit("user:bob", web, sets(api.Fields{"spec.partition": `"leased"`})...)
	e.edit("user:alice", front, sets(api.Fields{"spec.routes.all.services.b": "1"})...)
	e.edit("user:bob", front, sets(api.Fields{"spec.routes.all.services.c": "2"})...)
	e.edit("user:alice", note, crdt.Op{Kind: crdt.OpDelete})
	e.edit("user:bob", note, sets(api.Fields{"spec.text": `"revived"`})...)

	state, _ := e.converted()
	if web := find(t, state, "pod/web"); web.Values()["spec.onLoss"] != `"failover"` || len(web.Conflicts()) != 1 {
		t.Errorf("pod/web has %v, and the conflicts %v", web.Values(), web.Conflicts())
	}
	routes := site.Routes(find(t, state, "site/front").Values())
	if w := routes[0].Weights; w["front"] != 25 || w["b"] != 25 || w["c"] != 50 {
		t.Errorf("the site has the shares %v", w)
	}
	if note := find(t, state, "note/first"); note.Deleted() || note.Values()["spec.text"] != `"revived"` || len(note.Losers()) > 0 {
		t.Errorf("the note has %v, and the rivals %v", note.Values(), note.Losers())
	}
}

func TestChildrenAndOutputsOfCustomLoopsStay(t *testing.T) {
	e := extend(t, "m1")
	note := find(t, e.state, "note/first")
	e.create("loop:notes", crdt.Ref{Kind: "Allow", Namespace: "default", Name: "child"},
		api.Fields{engine.FieldParent: `"note/first"`, fieldParentID: api.Str(engine.ShortID(note))})
	result := crdt.Register{Attempt: 3, Phase: crdt.PhaseDone, Executor: e.self.id, Outputs: map[string]string{"status.loops.notes.id": "7"}}
	e.apply(crdt.Change{
		Object: note.Ref(), Incarnation: note.ID(), Author: "loop:notes",
		Ops: []crdt.Op{{Kind: crdt.OpResult, Path: "notes:file", Register: &result}},
	})

	state, _ := e.converted()
	note = find(t, state, "note/first")
	if child := find(t, state, "allow/child"); child.Values()[fieldParentID] != api.Str(engine.ShortID(note)) {
		t.Errorf("the child has %v", child.Values())
	}
	if r, _ := note.Register("notes:file"); r.Outputs["status.loops.notes.id"] != "7" {
		t.Errorf("the result is %+v", r)
	}
}

func TestCertificateFilesBecomeASecret(t *testing.T) {
	e := extend(t, "m1")
	files := api.Fields{}
	for _, name := range []string{"certificate", "key"} {
		path := filepath.Join(t.TempDir(), name)
		files["spec.tls."+name] = api.Str(path)
		if err := os.WriteFile(path, []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	e.edit("user:alice", find(t, e.state, "site/front"), sets(files)...)

	state, _ := e.converted()
	secret := find(t, state, "secret/"+api.Fields(find(t, state, "site/front").Values()).String("spec.tls.secret"))
	item, _ := must(vault.Open(e.cfg.Dir, e.key)).Get(api.Key(secret.Ref()), api.Fields(secret.Values()).String(site.CertificateField))
	if item.Value() != "certificate\nkey" {
		t.Errorf("the secret holds %q", item.Value())
	}
}

func TestAnotherMachineLeadsOnceTheFounderIsRemoved(t *testing.T) {
	e := extend(t, "m2")
	e.members.remove(identity.Remove{Machine: e.members.lead().id})
	e.cfg.Joining = false
	if err := e.checkRole(e.cfg); err != nil {
		t.Fatal(err)
	}

	state, auth := e.converted()
	if members := auth.Snapshot().Members(); len(members) != 1 || members[0].Name != "m2" || len(auth.Snapshot().Voters().Seats) != 1 {
		t.Errorf("the members are %v", members)
	}
	if _, kept := find(t, state, "service/front").Register(stepAddress); kept || !find(t, state, "machine/m1").Deleted() {
		t.Error("an address of the old prefix or the removed machine is left")
	}
}

func TestNamesThatClashAreRefused(t *testing.T) {
	for want, add := range map[string]func(*extended){
		"kind/job uses the name of a kind that is built in now": func(e *extended) {
			e.create("user:alice", crdt.Ref{Kind: "Kind", Name: "job"}, api.Fields{"spec.doc": `"A job."`})
		},
		"would both become volume/shop/db-0-data": func(e *extended) {
			e.create("user:alice", crdt.Ref{Kind: "Pod", Namespace: "shop", Name: "db-0"}, api.Fields{"spec.volumes.data.type": `"directory"`})
		},
	} {
		e := extend(t, "m1")
		add(e)
		if err := e.convert(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
