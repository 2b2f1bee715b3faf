package changes

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/peer"
)

// settleCredentials keeps a person's rollback from bringing back a credential in clear text. The notes name the credentials that stay,
// and those that go back, also after a failed trial.
func (w Writer) settleCredentials(ctx context.Context, set Set) (_ Set, notes []string, err error) {
	if !slices.ContainsFunc(set.Edits, func(e peer.Edit) bool { return e.Undo }) {
		return set, nil, nil
	}

	value := func(key api.Key, ref string) (string, bool) {
		item, has := w.Vault.Get(key, ref)
		return item.Value(), has
	}
	var credentials rollback.Credentials
	err = w.Read(ctx, func(c *peer.Core) *api.Error {
		credentials = rollback.CredentialsOf(c, set.Edits, value)
		return nil
	})
	if err != nil {
		return set, nil, err
	}
	if !set.Record.Rollback {
		return set, credentials.Name(set.Edits), nil
	}

	var fault *api.Error
	if set.Edits, notes, fault = credentials.Keep(set.Edits); fault != nil {
		return set, nil, rpc.Error(fault)
	}
	return set, notes, nil
}
