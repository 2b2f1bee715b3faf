package forks

import (
	"cmp"
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/past"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// earlierState is the data that a fork gets for one volume, if its request names a time.
type earlierState struct {
	past.Found
	home string
	// restorer is the machine that can open the volume's backups, or "" if it has none.
	restorer string
	// size is that of the fork's volume.
	size int64
}

// earlierStateOf returns the parts of a state that the log knows.
func earlierStateOf(c *peer.Core, v volume.State, source project) earlierState {
	s := earlierState{home: v.Home(), size: source.specs[v.Key].Bytes("spec.size")}
	switch {
	case !v.Fields.Has("spec.backup.to"):
	case c.Cluster(nil).Member(s.home).Alive:
		s.restorer = s.home
	default:
		s.restorer = cmp.Or(machineFor(c, v.Key.Namespace), s.home)
	}
	return s
}

// ask completes the request for the copy.
func (s earlierState) ask(take *apiv1.TakeSnapshotRequest) {
	if s.Kind == past.Backup {
		take.FromBackup, take.BeforeMs = true, s.Time.UnixMilli()+1
		return
	}
	take.Data, take.Size = s.Name, s.size
}

// chooseEarlier chooses the states of a draft's volumes for the time of a request. A volume without one stays empty.
func (f Forker) chooseEarlier(ctx context.Context, d *draft, req *apiv1.ForkRequest) error {
	finders, err := f.finders(ctx, d, req)
	if err != nil {
		return err
	}

	var takes []rollback.Take
	var lack string
	for _, finder := range finders {
		s := d.earlier[finder.Volume]
		if s.Found, err = finder.Find(); err != nil {
			return api.Errorf(api.CodeOf(err), "%w; nothing was changed", err)
		}
		d.earlier[finder.Volume], d.notes = s, append(d.notes, s.Doubts...)
		switch {
		case s.Lack != "":
			lack = cmp.Or(lack, s.Lack)
			d.notes = append(d.notes, s.Lack+", so "+d.own(finder.Volume).String()+" is empty")
		case s.Kind == past.Backup:
			takes = append(takes, rollback.Take{Volume: finder.Volume, Machine: s.restorer})
		default:
			takes = append(takes, rollback.Take{Volume: finder.Volume, Machine: s.Machine})
		}
	}

	d.takes = takes
	if len(takes) == 0 && lack != "" {
		return api.Errorf(api.NotFound, "%s; nothing was changed", lack)
	}
	return nil
}

// finders returns one for each volume of a draft. The volumes of one machine get the same instant, if their snapshots have one.
func (f Forker) finders(ctx context.Context, d *draft, req *apiv1.ForkRequest) (list []past.Finder, err error) {
	var listed *apiv1.VolumesResponse
	if req.GetData() != apiv1.ForkData_FORK_DATA_BACKUPS {
		listed, err = f.Volumes(ctx, &apiv1.VolumesRequest{PastOf: rpc.KeyTo(volume.Key(req.GetSource(), ""))})
		if err != nil {
			return nil, err
		}
	}

	at := past.Moment{Last: time.UnixMilli(req.GetBeforeMs() - 1)}
	at.LastForBackups = time.UnixMilli(max(req.GetBeforeMs(), req.GetBackupsBeforeMs()) - 1)
	timed := map[string][][]past.State{} // by machine
	machines := map[api.Key]string{}
	for _, take := range d.takes {
		s := d.earlier[take.Volume]
		finder := past.Finder{Volume: take.Volume, Home: s.home, Listed: listed, At: at}
		if s.restorer != "" {
			finder.Backups = func() ([]*apiv1.VolumeBackup, error) {
				got, err := f.Backups(ctx, &apiv1.BackupsRequest{Key: rpc.KeyTo(take.Volume), Machine: s.restorer})
				return got.GetBackups(), err
			}
		}
		if state, found := past.Choose(finder.OnMachines(), at, true); found && state.Kind == past.Timed {
			timed[state.Machine], machines[take.Volume] = append(timed[state.Machine], finder.OnMachines()), state.Machine
		}
		list = append(list, finder)
	}

	for i, finder := range list {
		list[i].Align = timed[machines[finder.Volume]]
	}
	return list, nil
}
