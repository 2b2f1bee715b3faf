package volumes

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/past"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

// LeftBehind returns the data on a machine that may exist nowhere else: homes without a copy in sync, copies without a working home,
// and the data that no drain moves.
func LeftBehind(ctx context.Context, peer *client.Client, machine string) ([]*apiv1.VolumeData, error) {
	got, err := peer.Volumes(ctx, &apiv1.VolumesRequest{})
	if err != nil {
		return nil, err
	}
	states, err := peer.Status(ctx, &apiv1.StatusRequest{Key: &apiv1.Key{Kind: volume.Key("", "").Kind}})
	return onlyOn(machine, got.GetData(), unheld(states.GetObjects())), err
}

// unheld returns the volumes whose home fails to use its data, which may then be missing, or older than its synchronous copy.
func unheld(volumes []*apiv1.ObjectState) (keys []api.Key) {
	fails := func(s *apiv1.StepStatus) bool {
		return s.GetStep() == volume.StepHold && (s.GetCode() != "" || s.GetFailures() > 0)
	}
	for _, v := range volumes {
		if slices.ContainsFunc(v.GetSteps(), fails) {
			keys = append(keys, client.KeyOf(v.GetObject().GetKey()))
		}
	}
	return keys
}

func onlyOn(machine string, all []*apiv1.VolumeData, unheld []api.Key) (list []*apiv1.VolumeData) {
	for _, d := range all {
		if d.GetMachine() == machine && isUnique(d, all, unheld) {
			list = append(list, d)
		}
	}
	return list
}

// isUnique reports whether data may have writes that no other data has.
func isUnique(d *apiv1.VolumeData, all []*apiv1.VolumeData, unheld []api.Key) bool {
	key := client.KeyOf(d.GetKey())
	switch d.GetRole() {
	case "home":
		return d.GetSync() != host.SyncInSync
	case "copy", syncCopy:
		isHome := func(o *apiv1.VolumeData) bool { return o.GetRole() == "home" && client.KeyOf(o.GetKey()) == key }
		return slices.Contains(unheld, key) || !slices.ContainsFunc(all, isHome)
	}
	return slices.Contains([]string{"set aside", "deleted", "snapshot", "discarded"}, d.GetRole())
}

// HeldOn is like [HomesOn], without the volumes whose data that machine fails to use.
func HeldOn(ctx context.Context, peer *client.Client, machine string) ([]api.Key, error) {
	states, err := peer.Status(ctx, &apiv1.StatusRequest{Key: &apiv1.Key{Kind: volume.Key("", "").Kind}})
	if err != nil {
		return nil, err
	}

	failing := unheld(states.GetObjects())
	homes, err := HomesOn(ctx, peer, machine)
	return slices.DeleteFunc(homes, func(key api.Key) bool { return slices.Contains(failing, key) }), err
}

// HomesOn returns the volumes whose home is a machine, even if that can't be reached.
func HomesOn(ctx context.Context, peer *client.Client, machine string) (keys []api.Key, err error) {
	got, err := peer.Get(ctx, &apiv1.GetRequest{Kind: volume.Key("", "").Kind})
	for _, o := range got.GetObjects() {
		if key := client.KeyOf(o.GetKey()); volume.Read(key, "", o.GetFields(), o.GetStatus()).Home() == machine {
			keys = append(keys, key)
		}
	}
	return keys, err
}

// HistoriesOn returns the volumes that have timed snapshots on a machine, as far as that can be found out.
func HistoriesOn(ctx context.Context, peer *client.Client, machine string) (keys []api.Key) {
	all, _ := peer.Volumes(ctx, &apiv1.VolumesRequest{})
	asked := map[string]bool{}
	for _, d := range all.GetData() {
		namespace := d.GetKey().GetNamespace()
		if d.GetMachine() != machine || asked[namespace] {
			continue
		}
		asked[namespace] = true
		got, _ := peer.Volumes(ctx, &apiv1.VolumesRequest{PastOf: client.KeyTo(volume.Key(namespace, ""))})
		for _, state := range got.GetData() {
			if state.GetMachine() == machine && state.GetRole() == string(past.Timed) {
				keys = append(keys, client.KeyOf(state.GetKey()))
			}
		}
	}
	return slices.Compact(keys)
}
