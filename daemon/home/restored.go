package home

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"starling.dev/starling/peer"
)

// restoredFile is in the data directory from a restore until [FinishRestore] begins.
const restoredFile = "restored"

// FinishRestore withdraws the old machines' requests to upgrade, once after a restore. New machines with their names would follow
// them, although no backup holds a release.
func FinishRestore(ctx context.Context, data string, core *peer.Driver) error {
	// There is only one attempt, since a later start may belong to a new upgrade.
	err := os.Remove(filepath.Join(data, restoredFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	var edits []peer.Edit
	if err := core.Query(ctx, func(c *peer.Core) { edits = withoutUpgrades(c) }); err != nil {
		return err
	}
	if len(edits) > 0 {
		answer, err := core.Write(ctx, peer.Write{Author: "user:root", Message: "restored", Edits: edits})
		if err != nil {
			return err
		}
		if answer.Err != nil {
			return answer.Err
		}
	}
	return nil
}

// withoutUpgrades returns the edits that remove all requests to upgrade.
func withoutUpgrades(c *peer.Core) (edits []peer.Edit) {
	const request = "lifecycle.upgrade"
	for _, o := range c.Objects("Machine") {
		if o.Deleted || !o.Fields.Has(request+".to") {
			continue
		}

		edit := peer.Edit{Kind: peer.EditPatch, Key: o.Key}
		for _, name := range o.Fields.Keys(request) {
			edit.Unset = append(edit.Unset, request+"."+name)
		}
		edits = append(edits, edit)
	}
	return edits
}
