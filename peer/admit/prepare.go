package admit

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/vault"
)

// Vault is the part of a machine's vault that sealing needs.
type Vault interface {
	Refs(context.Context, api.Key) (vault.Refs, error)
	Seal(api.Key, vault.Refs, api.Fields) ([]vault.Item, error)
}

// Secrets is where the values of secrets come from and go to.
type Secrets struct {
	Vault Vault
	// Random returns a new password.
	Random func(length int64) string
	// Unattended keeps generated passwords out of the notes, which may end up in the log of a CI job.
	Unattended bool
}

// Mode says what [Prepare] adds to edits.
type Mode uint8

// The modes.
const (
	// Apply keeps the values that an apply of a secret doesn't name, and generates the missing ones.
	Apply Mode = iota
	// Plan is like Apply, without the passwords that people have to note down.
	Plan
	// Exact gives secrets no values but those that the edits name, and the passwords that they rely on.
	Exact
)

// Prepared is a change set that can be written.
type Prepared struct {
	// Edits has references in place of the values of secrets.
	Edits []peer.Edit
	// Items has the new values. The caller must store them before it writes the edits.
	Items []vault.Item
	// Notes lists the additions and omissions, for people. It shows each generated password once, unless the caller is unattended.
	Notes []string
}

// builtin returns the built-in kinds.
var builtin = sync.OnceValue(func() []lifecycle.Kind { return kinds.All() })

// Sealed reports whether an object's values are kept outside of the log.
func Sealed(key api.Key) bool { return kinds.Catalog().Table(key.Kind).Sealed }

// Seals reports whether preparing edits reads secrets. No other change of secrets may come between that and the write.
func Seals(edits []peer.Edit) bool {
	return len(passwords(edits)) > 0 || slices.ContainsFunc(edits, func(e peer.Edit) bool { return Sealed(e.Key) })
}

// Prepare completes edits, and replaces the values of secrets with references. It changes neither its
// arguments nor the vault.
func Prepare(ctx context.Context, s Secrets, edits []peer.Edit, mode Mode) (Prepared, error) {
	p := Prepared{Edits: slices.Clone(edits)}
	if mode != Plan {
		for _, password := range passwords(p.Edits) {
			if err := p.addPassword(ctx, s, password); err != nil {
				return Prepared{}, err
			}
		}
	}

	for i := range p.Edits {
		if !Sealed(p.Edits[i].Key) {
			continue
		}
		if err := p.seal(ctx, s, &p.Edits[i], mode); err != nil {
			return Prepared{}, err
		}
	}
	return p, nil
}

func passwords(edits []peer.Edit) (list []lifecycle.Password) {
	for _, k := range builtin() {
		for _, e := range edits {
			if k.Admission.Passwords != nil {
				list = append(list, k.Admission.Passwords(e.Key, e.Fields)...)
			}
		}
	}
	return list
}

// defaultLength is the length of a generated password, unless its secret names one.
const defaultLength = 32

// addPassword generates a password, unless it exists or the edits set it.
func (p *Prepared) addPassword(ctx context.Context, s Secrets, want lifecycle.Password) error {
	refs, err := s.Vault.Refs(ctx, want.Secret)
	if err != nil {
		return err
	}

	field := api.Child(secret.Values, want.Name)
	i := slices.IndexFunc(p.Edits, func(e peer.Edit) bool { return e.Key == want.Secret })
	if refs.Current[want.Name] != "" || (i >= 0 && p.Edits[i].Fields.Has(field)) {
		return nil
	}
	if i < 0 {
		added := peer.Edit{Kind: peer.EditPatch, Key: want.Secret}
		if refs.Current == nil {
			added.Kind = peer.EditApply
		}
		i, p.Edits = len(p.Edits), append(p.Edits, added)
	}

	e := &p.Edits[i]
	password := s.Random(cmp.Or(e.Fields.Int(api.Child(secret.Generate, want.Name)), defaultLength))
	e.Fields = e.Fields.Clone()
	e.Fields[field] = api.Str(password)

	note := fmt.Sprintf("%s got the %s %s %s", want.Secret, want.Name, password, want.Purpose)
	if s.Unattended {
		note = fmt.Sprintf("%s got a %s %s; print it with `peer secret reveal %s/%s %[2]s`",
			want.Secret, want.Name, want.Purpose, want.Secret.Namespace, want.Secret.Name)
	}
	p.Notes = append(p.Notes, note)
	return nil
}

// seal completes the edit of a secret, and replaces its values with references.
func (p *Prepared) seal(ctx context.Context, s Secrets, e *peer.Edit, mode Mode) error {
	refs, err := s.Vault.Refs(ctx, e.Key)
	if err != nil {
		return err
	}

	e.Fields = e.Fields.Clone()
	p.Notes = append(p.Notes, refs.DropUnknown(e.Key, e.Fields)...)
	if e.Kind == peer.EditApply && mode != Exact {
		refs.Keep(e.Fields)
	}
	if e.Kind == peer.EditApply {
		p.Notes = append(p.Notes, refs.Adopt(e.Key, e.Fields)...)
	}
	if mode != Exact {
		vault.Complete(e.Fields, s.Random)
	}

	given := e.Fields.Clone()
	items, err := s.Vault.Seal(e.Key, refs, e.Fields)
	if err != nil {
		return err
	}
	p.Items = append(p.Items, items...)
	if e.Kind == peer.EditApply && mode != Exact && secret.IsVariables(e.Key) {
		p.noteVariables(*e, refs.Current)
	}
	return checkValues(e.Key, given, e.Fields)
}

// noteVariables names the variables of a Compose project that get another value. A client would have to reveal them all to know that.
func (p *Prepared) noteVariables(sealed peer.Edit, old map[string]string) {
	change := "changes"
	if sealed.Undo {
		change = "is back at its earlier value"
	}

	for _, name := range sealed.Fields.Keys(secret.Values) {
		ref := sealed.Fields.String(api.Child(secret.Values, name))
		if old[name] != "" && old[name] != ref && secret.NamesCredential(name) {
			p.Notes = append(p.Notes, fmt.Sprintf("%s: %s %s", sealed.Key, name, change))
		}
	}
}

// checkValues lets the kinds refuse the values that were given as such, and not as references.
func checkValues(key api.Key, given, sealed api.Fields) error {
	for _, name := range given.Keys(secret.Values) {
		path := api.Child(secret.Values, name)
		for _, k := range builtin() {
			if k.Admission.CheckValue == nil || given[path] == sealed[path] {
				continue
			}
			if err := k.Admission.CheckValue(key, name, given.String(path)); err != nil {
				return err
			}
		}
	}
	return nil
}
