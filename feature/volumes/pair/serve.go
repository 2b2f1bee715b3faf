package pair

import (
	"cmp"
	"context"
	"errors"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

// Op is the subject of a [Request].
type Op string

// The subjects of requests.
const (
	// Inspect asks for a disk's proof and UUIDs.
	Inspect Op = "inspect"
	// Prepare asks for a disk with the Layout that can become the partner. It needs the Version.
	Prepare Op = "prepare"
	// Connect tells the partner to connect by the Link, and to give up its own changes. It needs the Version.
	Connect Op = "connect"
	// Confirm tells the Partner, which has caught up, to flush and to adopt the Layout.
	Confirm Op = "confirm"
	// Pull tells a machine to fetch the Images.
	Pull Op = "pull"
)

// Request is a home's call to another machine. It may arrive late, so the receiver reads the register before it gives up any data.
type Request struct {
	Op     Op
	From   string // the machine
	Volume host.Volume
	// Version is that of the register, as the home knows it.
	Version uint64   `json:",omitzero"`
	Partner Member   `json:",omitzero"`
	Layout  Layout   `json:",omitzero"`
	Link    Link     `json:",omitzero"`
	Images  []string `json:",omitzero"`
}

// Patience returns how long the caller waits for the reply.
func (r Request) Patience() time.Duration {
	return 30*time.Second + time.Duration(len(r.Images))*time.Hour
}

// Reply describes the receiver's disk. It is zero if that is missing.
type Reply struct {
	Member Member
	Status Status
	UUIDs  UUIDs
}

func (n *Node) call(ctx context.Context, machine string, r Request) (Reply, error) {
	r.From = n.Machine
	return n.Call(ctx, machine, r)
}

// Serve answers the request of a manager.
func (n *Node) Serve(ctx context.Context, r Request) (Reply, error) {
	switch r.Op {
	case Inspect:
		return n.inspect(ctx, r.Volume)
	case Confirm:
		return n.withDisk(ctx, r.Volume, func(k disk, state State, _ Status) (Reply, error) { return k.caughtUp(r, state) })
	case Prepare, Connect:
		return n.follow(ctx, r)
	case Pull:
		var err error
		for _, image := range r.Images {
			err = errors.Join(err, n.Pull(ctx, image))
		}
		return Reply{}, err
	}
	return Reply{}, api.Errorf(api.Invalid, "this peer does not know the request %q; upgrade it", r.Op)
}

// withDisk calls use with the volume's attached disk, under the device lock. Without a disk, the reply is zero.
func (n *Node) withDisk(ctx context.Context, v host.Volume, use func(disk, State, Status) (Reply, error)) (reply Reply, err error) {
	r, err := n.Read(v.Key)
	if err != nil || r.Paired(v.ID) == nil {
		return Reply{}, err
	}

	k := n.disk(v.Key, r.Paired(v.ID))
	err = k.locked(ctx, func() error {
		state, status, err := k.attach(ctx)
		if errors.Is(err, errNoDisk) {
			return nil
		}
		if err == nil {
			reply, err = use(k, state, status)
		}
		return err
	})
	return reply, err
}

func (n *Node) inspect(ctx context.Context, v host.Volume) (Reply, error) {
	return n.withDisk(ctx, v, func(k disk, state State, status Status) (Reply, error) {
		uuids, err := k.UUIDs()
		return Reply{state.Member, status, uuids}, err
	})
}

// caughtUp answers [Confirm]. DRBD does not flush the blocks by which a disk catches up.
func (k disk) caughtUp(r Request, state State) (Reply, error) {
	if !state.continues(r.Partner) {
		return Reply{}, nil
	}
	if err := k.SetLayout(r.Layout); err != nil {
		return Reply{}, err
	}
	if status, err := k.Status(); err != nil || !status.sound() || status.Connection != Connected {
		return Reply{}, cmp.Or(err, errFailed)
	}
	if status, err := k.flush(); err != nil || !status.sound() {
		return Reply{}, cmp.Or(err, errFailed)
	}

	state.Stamp++
	return Reply{Member: state.Member}, k.Save(State{Member: state.Member})
}

// follow answers [Prepare] and [Connect].
func (n *Node) follow(ctx context.Context, r Request) (Reply, error) {
	v := r.Volume
	unlock, err := n.lockWork(ctx, v.Key)
	if err != nil {
		return Reply{}, err
	}
	defer unlock()

	register, err := n.read(ctx, v.ID)
	if err != nil {
		return Reply{}, err
	}
	isPartner := register.Partner.Machine == n.Machine
	if register.Version != r.Version || register.Home.Machine != r.From || r.From == n.Machine || isPartner != (r.Op == Connect) {
		return Reply{}, errChanged
	}
	if r.Op == Prepare {
		return n.prepare(ctx, r, register.Former)
	}

	return n.withDisk(ctx, v, func(k disk, state State, _ Status) (Reply, error) {
		if !state.continues(register.Partner) {
			return Reply{}, errFailed
		}
		state.CatchingUp, r.Link.Discard = true, true
		if err := k.Save(state); err != nil {
			return Reply{}, err
		}
		if err := k.Connect(r.Link); err != nil {
			return Reply{}, err
		}
		state.Dialed = true
		return Reply{}, k.Save(state)
	})
}

// prepare readies a disk that is not in the register.
func (n *Node) prepare(ctx context.Context, r Request, former Member) (reply Reply, err error) {
	v := r.Volume
	if err := n.CanPair(v); err != nil {
		return reply, err
	}
	var k disk
	err = n.AddImage(v.Key, r.Layout, func(all *record.Record) error {
		d, err := all.Follow(v)
		if err == nil {
			k = n.disk(v.Key, d)
		}
		return err
	})
	if err != nil {
		return reply, err
	}
	if err := k.stepDown(ctx); err != nil {
		return reply, err
	}

	err = k.locked(ctx, func() error {
		if err := k.SetLayout(r.Layout); err != nil {
			return err
		}
		state, err := k.reuseOrFormat(ctx, former)
		if err != nil {
			return err
		}
		if reply.Status, err = k.isolate(); err != nil {
			return err
		}

		// With a new attachment, a late request for the old one has no effect.
		state.Attachment, state.Stamp, state.Dialed = n.Token(), state.Stamp+1, false
		reply.Member = state.Member
		return k.Save(state)
	})
	return reply, err
}

// reuseOrFormat attaches the disk. Unless its changed blocks are enough to catch up, it gets new metadata, and so a full copy.
func (k disk) reuseOrFormat(ctx context.Context, former Member) (State, error) {
	state, status, err := k.attach(ctx)
	wasRefused := state.Dialed && status.Connection == StandAlone
	if errors.Is(err, errStopped) || (err == nil && state.is(former) && !state.Damaged && !wasRefused) {
		return state, err
	}

	if err := k.remove(ctx); err != nil {
		return state, err
	}
	if err := k.format(State{CatchingUp: true, Sealed: true}); err != nil {
		return state, err
	}
	state, _, err = k.attach(ctx)
	return state, err
}
