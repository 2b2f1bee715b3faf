package local

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds/volume/record"
)

// purge is the part of `peer leave --purge` that names the data that it would erase, and asks.
type purge struct {
	term *terminal.Terminal
	// agreed is the flag --yes.
	agreed bool
	// confirmed means that the data has been named, and the person has agreed.
	confirmed bool
}

// confirm names data that may exist nowhere else, and fails unless the person agrees to lose it. No terminal means no.
func (p *purge) confirm(ctx context.Context, unique []*apiv1.VolumeData, otherwise string) error {
	for _, d := range unique {
		p.term.Say("--purge erases %s", describeUnique(d))
	}
	switch {
	case len(unique) == 0, p.agreed:
	case !p.term.HasTerminal():
		return fmt.Errorf("%s; save what you need, and add --yes", otherwise)
	case !p.term.Confirm(ctx, "Erase that data permanently?"):
		return errors.New(otherwise)
	}
	p.confirmed = true
	return nil
}

// describeUnique says what some data is to its volume, and where it is.
func describeUnique(d *apiv1.VolumeData) string {
	var what string
	switch record.Role(d.GetRole()) {
	case record.Home:
		what = "the only or the newest data"
	case record.Copy, record.Replica:
		what = "a copy that may be the last data"
	case record.Aside:
		what = "data that was set aside"
	case record.Snapshot:
		what = "a snapshot"
	default:
		what = "the " + d.GetRole() + " data"
	}

	used := ""
	if d.GetUsed() > 0 {
		used = api.FormatBytesRounded(d.GetUsed()) + " "
	}
	return fmt.Sprintf("%s: %s, %sin %s", client.KeyOf(d.GetKey()), what, used, d.GetDir())
}

// storedData returns the data of volumes in a data directory. Without a peer, nothing tells whether other machines have it too.
func storedData(dir string) (list []*apiv1.VolumeData) {
	for _, i := range volumes.Stored(filepath.Join(dir, volumes.Dir)) {
		if i.Role != record.Partial && i.Role != record.Empty {
			list = append(list, &apiv1.VolumeData{Key: client.KeyTo(i.Key), Role: string(i.Role), Dir: i.Dir, Used: i.Bytes})
		}
	}
	return list
}
