package migrate

import (
	"os"
	"path/filepath"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/migrate/legacy"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
)

// addPod adds pod/late, which has a volume and no results.
func (e *extended) addPod() *crdt.Object {
	ref := crdt.Ref{Kind: "Pod", Namespace: "default", Name: "late"}
	return e.create("user:alice", ref, api.Fields{"spec.volumes.data.type": `"directory"`})
}

// migrateVolume migrates the lead, and returns a volume and the lead's disk.
func (e *extended) migrateVolume(key string) (volume.State, *volumes.Store) {
	dir := e.t.TempDir()
	check(e.t, copyVolumes(e.t.Context(), e.cfg, e.self.name, must(e.volumes()), dir))

	state, _ := e.converted()
	o := find(e.t, state, key)
	return volume.Read(api.Key(o.Ref()), engine.ShortID(o), o.Values(), nil), &volumes.Store{Dir: filepath.Join(dir, volumes.Dir)}
}

func TestNoPodGetsAnEmptyVolumeInPlaceOfItsData(t *testing.T) {
	for name, prepare := range map[string]func(*extended) (key string){
		"its machine was removed": func(e *extended) string {
			e.members.remove(identity.Remove{Machine: e.members[1].id})
			return "volume/shop/far-data"
		},
		"the lead lacks the result": func(e *extended) string {
			e.addPod()
			return "volume/late-data"
		},
		"the lead lacks the pod": func(e *extended) string {
			db, _ := e.state.Object(crdt.Ref{Kind: legacy.PinnedDeployment, Namespace: "shop", Name: "db"})
			e.edit("user:alice", db, sets(api.Fields{"spec.replicas": "3"})...)
			return "volume/shop/db-2-data"
		},
		"its directory has expired": func(e *extended) string {
			o := e.addPod()
			result := crdt.Register{Attempt: 1, Phase: crdt.PhaseDone, Executor: e.self.id}
			e.apply(crdt.Change{
				Object: o.Ref(), Incarnation: o.ID(), Author: "loop:volume",
				Ops: []crdt.Op{{Kind: crdt.OpResult, Path: stepStorage, Register: &result}},
			})
			return "volume/late-data"
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := extend(t, "m1")
			v, disk := e.migrateVolume(prepare(e))

			_, err := disk.Hold(t.Context(), v.Volume, host.Hold{Machine: v.Request.Machine, From: v.Request.From})
			if err == nil || v.Request.From != dataName {
				t.Errorf("the request %+v ends with %v", v.Request, err)
			}

			_, err = disk.Hold(t.Context(), v.Volume, host.Hold{Machine: "m1", From: host.FromEmpty})
			if err != nil {
				t.Errorf("a person can't choose an empty volume: %v", err)
			}
		})
	}
}

func TestDataArrivesWithoutTheResultOfItsStep(t *testing.T) {
	e := extend(t, "m1")
	old := filepath.Join(e.cfg.Dir, "volumes/kept", engine.ShortID(e.addPod()), "data")
	check(t, os.MkdirAll(old, 0o700), os.WriteFile(filepath.Join(old, "note"), nil, 0o600))

	v, disk := e.migrateVolume("volume/late-data")
	claim := must(disk.Hold(t.Context(), v.Volume, host.Hold{Machine: v.Request.Machine, From: v.Request.From}))
	dir := must(disk.Use(t.Context(), "pod", v.Key, claim.Version(v.ID)))
	if _, err := os.Stat(filepath.Join(dir, "note")); err != nil {
		t.Error(err)
	}
}
