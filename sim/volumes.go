package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/volumetest"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
	"starling.dev/starling/sim/specs"
)

func (m *machine) newVolumes() volumetest.Disk {
	w := m.w
	return volumetest.Disk{
		Reach: func(name string) *volumetest.Disk {
			for _, o := range w.machines {
				if o.name == name && w.net.callable(m, o) {
					return &o.host.volumes
				}
			}
			return nil
		},
		Live: func(key api.Key) host.Volume { return volumetest.Live(m.core.Objects(key.Kind), key) },
		Began: func(v host.Volume, from string) {
			w.say("%s: %s continues from %s", m.name, v.Key, from)
			if from == host.FromCopy {
				w.sometimes("a volume fails over")
				m.host.tookOver(v)
			}
			isEmptied := from == host.FromEmpty && v.Claim.Machine != ""
			if (isEmptied && !m.mayLeaveBehind(v)) || (from == host.FromCopy && !v.Claim.Leased) {
				w.fail(14, "%s continues %s from %s, which nobody chose", m.name, v.Key, from)
			}
		},
		FailedOver: func(v host.Volume, data volumetest.Content) { m.host.failedOver(v, data) },
		Sent: func(p host.Purpose) {
			w.sometimes([]string{"a volume is copied", "a volume begins to move", "a volume moves"}[p])
			m.host.write()
		},
	}
}

func (in *instance) mounts() []host.Mount {
	if c := in.containers["app"]; c != nil && !c.status.Exited {
		return c.spec.Mounts
	}
	return nil
}

// write lets the running pods write, and checks invariant 14: they have all earlier writes, and no pod on another
// machine writes to the same data, or to the same volume under a lease.
func (h *simHost) write() {
	if h.sync != nil {
		return // see syncChecker.write
	}
	h.eachMount(func(in *instance, c *volumetest.Content) {
		if !in.runs() {
			return
		}
		if !c.Write() {
			h.m.w.fail(14, "%s runs %s on data that is not the latest", h.m.name, in.name)
			return
		}
		for _, m := range h.m.w.machines {
			m.host.eachMount(func(other *instance, d *volumetest.Content) {
				isShared := c.History == d.History || (c.History.Volume == d.History.Volume && (c.History.Leased || d.History.Leased))
				if m == h.m || !isShared {
					return
				}
				other.supersede(14, h.m)
				if other.runs() {
					h.m.w.fail(14, "%s on %s and %s on %s write to one volume", in.name, h.m.name, other.name, m.name)
				}
			})
		}
	})
}

// tookOver records that a volume has failed over to this machine, whether or not a pod starts here.
func (h *simHost) tookOver(v host.Volume) {
	for _, m := range h.m.w.machines {
		m.host.eachMount(func(other *instance, d *volumetest.Content) {
			if m != h.m && d != nil && d.History.Volume == v.ID {
				other.supersede(14, h.m)
			}
		})
	}
}

// machineDirs is above the machines' own directories that pods mount.
const machineDirs = "/srv/"

// eachMount visits the volumes of the running and frozen pods. Shares, values and the machine's directories are none.
func (h *simHost) eachMount(visit func(*instance, *volumetest.Content)) {
	for _, id := range sortedIDs(h.pods) {
		for _, m := range h.pods[id].mounts() {
			if !m.Foreign && !strings.HasPrefix(m.Source, valuesDir) && !strings.HasPrefix(m.Source, machineDirs) {
				visit(h.pods[id], h.volumes.Dirs[m.Source])
			}
		}
	}
}

// beginVolumes makes people work on two databases, of which one can fail over, and on a pod that shares a volume.
func (w *World) beginVolumes() {
	r := w.random.volumes
	w.people.write(random.Pick(r, w.running()), "apply databases", specs.Database(r, r.IntN(2)))
	w.after(r.Between(2*time.Second, 5*time.Second), func() { // other partitions are seldom long enough for a failover
		for _, m := range w.running() {
			if w.faulty && len(m.host.guards) > 0 && r.Chance(0.8) {
				w.say("%s is cut off", m.name)
				w.net.block(map[int]bool{m.index: true}, false)
				return
			}
		}
	})
	w.every(4*time.Second, r, func() {
		if len(w.running()) == 0 {
			return
		}
		m, edit := random.Pick(r, w.running()), specs.Database(r, r.IntN(3))
		if r.Chance(0.15) {
			w.people.drainOrResume(m)
			return
		}
		if all := m.core.Objects("Volume"); len(all) > 0 && r.Chance(0.7) {
			v, to := volume.Of(random.Pick(r, all)), random.Pick(r, w.members())
			request := volume.Request{Machine: to.name}
			if data := to.host.volumes.Record(v.Key).Data; len(data) > 0 && r.Chance(0.2) {
				request.From = random.Pick(r, data).Name
			}
			if edit = (peer.Edit{Kind: peer.EditPatch, Key: v.Key, Fields: api.Fields{volume.FieldRequest: v.Ask(request)}}); v.Claim.Machine == "" {
				return
			}
		} else if r.Chance(0.2) {
			edit = peer.Edit{Kind: peer.EditDelete, Key: edit.Key}
		}
		w.people.write(m, fmt.Sprint("change ", edit.Key, edit.Fields[volume.FieldRequest]), edit)
	})
}

// stranded returns a volume that stays in the middle of a move or a failover although nothing was lost, or "". A
// person's choice of other data may wait for a pod that can't leave the old home.
func (c *checker) stranded() string {
	if c.w.cfg.Sync {
		return c.w.pairs.check.stranded()
	}
	all := c.w.members()[0].core.List("Volume")
	for _, o := range all {
		if len(c.w.broken) > 0 || c.w.figures.Sometimes["a disk is restored from an older copy"]+c.w.figures.Sometimes["a disk is wiped"] > 0 ||
			slices.ContainsFunc(o.Eval.Steps, func(s lifecycle.StepState) bool {
				return s.Code == api.VolumeLost || s.Code == api.VolumeUnplaced && s.Step == "send" || s.Code == api.UndoFailed && volume.Of(o.Object).Request.From != ""
			}) {
			return ""
		}
	}
	for _, o := range all {
		if slices.ContainsFunc(o.Eval.Steps, func(s lifecycle.StepState) bool { return s.Code != "" && s.Code != api.VolumeUnplaced }) {
			return o.Object.Key.String() + " is stuck:" + steps(o.Eval)
		}
	}
	return ""
}
