package pair

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume/record"
)

// State is stored beside an image that belongs to a pair.
type State struct {
	Member
	// Founding means that the disk begins a pair with its data, and has not been the primary yet.
	Founding bool `json:",omitzero"`
	// Sealed means that the disk was disconnected and flushed before its device was removed.
	Sealed bool `json:",omitzero"`
	// CatchingUp means that the disk may have got blocks without a flush. Dialed means that it has begun to connect for that.
	CatchingUp bool `json:",omitzero"`
	Dialed     bool `json:",omitzero"`
	// Damaged means that the disk may lack blocks of which DRBD knows nothing. Only a full copy repairs that.
	Damaged bool `json:",omitzero"`
}

// disk is this machine's half of a pair. Its methods need the device lock, unless they say otherwise.
type disk struct {
	Image
	n    *Node
	key  api.Key
	data record.Data
}

func (n *Node) disk(key api.Key, d *record.Data) disk { return disk{n.Image(key, d.Name), n, key, *d} }

// locked calls do with the device lock.
func (k disk) locked(ctx context.Context, do func() error) error {
	unlock, err := k.n.Lock(ctx, "device "+k.key.String())
	if err != nil {
		return err
	}
	defer unlock()
	return do()
}

func (k disk) runAll(commands ...Command) error {
	for _, c := range commands {
		if err := k.Run(c); err != nil {
			return err
		}
	}
	return nil
}

var (
	errNoDisk  = errors.New("the data is not on its disk")
	errStopped = errors.New("the machine is shutting down")
)

// attach makes sure that the device exists and has its disk. Each use of a disk begins with it, since that breaks the seal.
func (k disk) attach(ctx context.Context) (State, Status, error) {
	if k.n.stopped.Load() {
		return State{}, Status{}, errStopped
	}
	status, err := k.Status()
	if err == nil && status.failed() {
		status, err = Status{}, k.remove(ctx)
	}
	if err != nil {
		return State{}, Status{}, err
	}

	state, err := k.Load()
	if err == nil && state.Disk == "" {
		err = errNoDisk
	}
	if err == nil && !status.Exists {
		status, err = k.create(&state)
	}
	if err == nil && state.Sealed {
		state.Sealed = false
		err = k.Save(state)
	}
	if err != nil {
		return State{}, Status{}, err
	}
	return state, status, nil
}

// create creates the device. That begins a new attachment, unless the disk is sealed.
func (k disk) create(state *State) (Status, error) {
	if !state.Sealed {
		state.Attachment, state.Damaged = k.n.Token(), state.Damaged || state.CatchingUp
		if err := k.Save(*state); err != nil {
			return Status{}, err
		}
	}
	if err := k.Run(Attach); err != nil {
		return Status{}, err
	}
	return k.Status()
}

// isolate disconnects and flushes the disk, and returns its status afterwards. The other machine can't change that any more.
func (k disk) isolate() (Status, error) {
	if err := k.Run(Disconnect); err != nil {
		return Status{}, err
	}
	return k.flush()
}

// flush flushes the disk, and returns its status afterwards. If the flush fails, it detaches the disk, since the next one may succeed
// without the lost writes.
func (k disk) flush() (Status, error) {
	if k.Run(Flush) != nil {
		if err := k.Run(Detach); err != nil {
			return Status{}, err
		}
	}
	return k.Status()
}

// remove removes the device in any state, but see [disk.recordFailure]. A primary loses its pods, and the writes that they have not synced.
func (k disk) remove(ctx context.Context) error {
	status, err := k.Status()
	if err != nil || !status.Exists {
		return err
	}
	if status.failed() && !status.Primary {
		k.seal(status)
		if err := k.Run(Detach); err != nil {
			return err
		}
		if status.Connection >= Syncing {
			k.n.Sleep(ctx, watchLook) // the home must see that, since the peer can't reach the voters if its own data is on that disk
		}
	}

	status, err = k.isolate()
	if err != nil {
		return err
	}
	stored := k.seal(status)
	if status.Primary || status.Frozen {
		err = k.fence(ctx)
	}
	if status.failed() {
		err = cmp.Or(err, k.recordFailure(ctx, status, stored))
	}
	if err != nil {
		return err
	}
	return k.Run(Remove)
}

// recordFailure returns an error until a disk's failure is stored there or with the voters. The device must stay until then, or the disk
// would pass for one that has only lost power, and catch up without the blocks that it has lost.
//
// A primary tries both. The only other sign that its partner went on is a UUID, which is gone if that disk is set back.
func (k disk) recordFailure(ctx context.Context, status Status, stored State) error {
	switch isStopped := k.n.stopped.Load(); {
	case k.data.Role != record.Home && k.data.Role != record.Replica: // it never catches up
		return nil
	case stored.Sealed, stored.Damaged && (isStopped || !status.Primary): // a sealed disk was only fenced
		return nil
	case isStopped:
		return fmt.Errorf("the disk of %s has failed, and the cluster may not know; start the peer to report that. "+
			"A reboot also frees the device, but hides the failure, so a later failover may lose writes", k.key)
	}

	r, err := k.n.read(ctx, k.data.Volume)
	if err == nil && r.noteFailure(k.n.Machine, status.Primary) {
		_, err = k.n.write(ctx, k.data.Volume, r)
	}
	if err != nil && !stored.Damaged {
		return fmt.Errorf("tell the voters that its disk on %s has failed: %w", k.n.Machine, err)
	}
	return nil
}

// seal records how a disk ends that is isolated or has failed. It returns the stored state, or zero if that is unknown. Without that
// record, the disk counts as crashed.
func (k disk) seal(status Status) State {
	state, err := k.Load()
	if err == nil && state.Disk != "" && !state.Sealed {
		state.Sealed, state.Damaged, state.Dialed = !status.failed(), state.Damaged || status.failed(), false
		err = k.Save(state)
	}
	if err != nil {
		return State{}
	}
	return state
}

// fence makes all I/O of an isolated primary fail. The pods die first, since some frozen writes will report success.
func (k disk) fence(ctx context.Context) error {
	users := k.data.Users
	if r, err := k.n.Read(k.key); err == nil && r.Named(k.data.Name) != nil { // no pod has been added to an unreadable record
		users = r.Named(k.data.Name).Users
	}
	for _, id := range users {
		if err := k.n.Kill(ctx, id); err != nil {
			return fmt.Errorf("stop a pod that may no longer write: %w", err)
		}
	}

	if err := k.runAll(Detach, Resume); err != nil {
		return err
	}
	return k.Unmount()
}

// stepDown ends the role of a primary, by force if the device is frozen or stays open. It takes the device lock itself.
func (k disk) stepDown(ctx context.Context) error {
	status, err := k.Status()
	if err != nil || !status.Primary {
		return err
	}
	isUnmounted := !status.Frozen && k.Unmount() == nil

	return k.locked(ctx, func() error {
		if isUnmounted && k.Run(Demote) == nil {
			if status, err := k.Status(); err != nil || !status.Frozen {
				return err
			}
		}
		return k.remove(ctx)
	})
}

// removeInOrder demotes the device, and then removes it. It takes the device lock itself.
func (k disk) removeInOrder(ctx context.Context) error {
	if err := k.stepDown(ctx); err != nil {
		return err
	}
	return k.locked(ctx, func() error { return k.remove(ctx) })
}
