package secrets

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/envfile"
	"starling.dev/starling/internal/textfile"
	"starling.dev/starling/kinds/secret"
)

// Secret is a secret of a cluster. It is created when it gets its first value. All fields are required.
type Secret struct {
	Peer   *client.Client
	Key    *apiv1.Key
	Author string
	// Out receives answers, and Applied the result of a change.
	Out     io.Writer
	Applied func(*apiv1.ApplyResponse)
}

func valuePath(name string) string  { return api.Child(secret.Values, name) }
func lengthPath(name string) string { return api.Child(secret.Generate, name) }

// change lets do fill a patch, given the secret's current fields, and writes it.
func (s Secret) change(ctx context.Context, note string, do func(current api.Fields, e *apiv1.Edit) error) error {
	e, current := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: s.Key, Fields: api.Fields{}}, api.Fields{}
	got, err := s.Peer.Get(ctx, &apiv1.GetRequest{Kind: s.Key.GetKind(), Namespace: s.Key.GetNamespace(), Name: s.Key.GetName()})
	if err != nil && !client.Is(err, api.NotFound) {
		return err
	}
	if list := got.GetObjects(); len(list) > 0 && !list[0].GetDeleting() {
		e.Kind, current = apiv1.EditKind_EDIT_KIND_PATCH, list[0].GetFields()
	}
	if err := do(current, e); err != nil {
		return err
	}
	done, err := s.Peer.Apply(ctx, &apiv1.ApplyRequest{Edits: []*apiv1.Edit{e}, Message: note, Author: s.Author})
	if err == nil {
		s.Applied(done)
	}
	return err
}

func (s Secret) set(ctx context.Context, note string, source secret.Source, values map[string]string) error {
	return s.change(ctx, note, func(_ api.Fields, e *apiv1.Edit) error {
		e.ValuesAre = string(source)
		for name, value := range values {
			if !utf8.ValidString(value) || strings.Contains(value, "\x00") {
				return fmt.Errorf("the value of %s is not text; encode it, for example with base64", name)
			}
			e.Fields[valuePath(name)] = api.Str(value)
		}
		return nil
	})
}

// Set sets a value. If the value is a single line, Set removes the line break at its end.
func (s Secret) Set(ctx context.Context, name string, from io.Reader) error {
	raw, err := textfile.Read("the value of "+name, from, secret.MaxValue+len("\r\n"))
	if err != nil {
		return err
	}
	value := string(raw)
	if line, rest, _ := strings.Cut(value, "\n"); rest == "" {
		value = strings.TrimSuffix(line, "\r")
	}
	if value == "" {
		return errors.New("the value is empty, so nothing was changed")
	}
	return s.set(ctx, "set "+name, "", map[string]string{name: value})
}

// Import sets the values of a .env file, which it reads as Compose does. It fails if that would drop a part of a value.
// Of an htpasswd file, it sets the hash of each user, and removes the users of an earlier one that it lacks.
func (s Secret) Import(ctx context.Context, file string) error {
	text, err := envfile.ReadText(file, file)
	if err != nil {
		return err
	}
	note := "import " + filepath.Base(file)

	users, err := htpasswdUsers(file, text)
	if err != nil {
		return err
	}
	if len(users) > 0 {
		return s.set(ctx, note, secret.FromHtpasswd, users)
	}

	r := envfile.Reader{Values: map[string]string{}}
	if err := r.Parse(text, file); err != nil {
		return err
	}

	if len(r.Warnings) > 0 {
		return errors.New(strings.Join(r.Warnings, "\n"))
	}
	if len(r.Values) > 0 {
		return s.set(ctx, note, "", r.Values)
	}
	return s.importEmpty(ctx, note, file)
}

// importEmpty takes a file without entries for an htpasswd file that has lost its last user, unless its name says otherwise.
func (s Secret) importEmpty(ctx context.Context, note, file string) error {
	noValues := fmt.Errorf("%s has no line of the form NAME=VALUE", file)
	if strings.Contains(filepath.Base(file), ".env") {
		return noValues
	}

	return s.change(ctx, note, func(_ api.Fields, e *apiv1.Edit) error {
		if e.GetKind() != apiv1.EditKind_EDIT_KIND_PATCH { // there is no secret yet
			return noValues
		}
		e.ValuesAre = string(secret.FromHtpasswd)
		return nil
	})
}

// Generate sets a random value, unless the secret has one of this name.
func (s Secret) Generate(ctx context.Context, name string, length int64) error {
	return s.change(ctx, "generate "+name, func(current api.Fields, e *apiv1.Edit) error {
		if !current.Has(valuePath(name)) {
			e.Fields[lengthPath(name)] = api.Int(length)
		}
		return nil
	})
}

// Rotate replaces a generated value.
func (s Secret) Rotate(ctx context.Context, name string) error {
	return s.change(ctx, "rotate "+name, func(current api.Fields, e *apiv1.Edit) error {
		if !current.Has(lengthPath(name)) {
			return fmt.Errorf("%s has no generated value %q; use `peer secret set` for a value that you choose", client.KeyOf(s.Key), name)
		}
		e.Fields[lengthPath(name)] = current[lengthPath(name)] // a patch with a length generates a value
		return nil
	})
}

// Unset removes a value. Earlier revisions keep it.
func (s Secret) Unset(ctx context.Context, name string) error {
	return s.change(ctx, "unset "+name, func(current api.Fields, e *apiv1.Edit) error {
		if !current.Has(valuePath(name)) {
			return fmt.Errorf("%s has no value %q", client.KeyOf(s.Key), name)
		}
		e.Unset = []string{valuePath(name), lengthPath(name)}
		return nil
	})
}

// Reveal prints a value, with a line break at its end.
func (s Secret) Reveal(ctx context.Context, name string) error {
	got, err := s.Peer.Reveal(ctx, &apiv1.RevealRequest{Key: s.Key, Name: name, Author: s.Author})
	if err == nil {
		_, err = fmt.Fprintln(s.Out, strings.TrimSuffix(got.GetValue(), "\n"))
	}
	return err
}

// Check fails unless every machine that may have the secret has the current values, and has erased the deleted ones. It also names
// the other members that may still have values. They are no failure, since they may never have had any.
func (s Secret) Check(ctx context.Context) error {
	got, err := s.Peer.CheckSecret(ctx, &apiv1.CheckSecretRequest{Key: s.Key})
	if err != nil {
		return err
	}

	key, state, where, warning := client.KeyOf(s.Key), "up to date", "all machines", ""
	if until := got.GetKeptUntilMs(); until != 0 {
		return fmt.Errorf("%s is deleted, but its values are kept until %s; `peer delete %[1]s --now` erases them",
			key, time.UnixMilli(until).Format(time.RFC3339))
	}
	if got.GetDeleted() {
		state = "erased"
	}
	if members := got.GetMayHold(); len(members) > 0 {
		where = "all machines that may have it"
		warning = fmt.Sprintf("\nwarning: %s may still be on %s, which should not have it; a member erases the values when it is "+
			"reachable again. If it ever had them and must not know them, change them", key, strings.Join(members, ", "))
	}

	if behind := strings.Join(got.GetBehind(), ", "); behind != "" {
		return fmt.Errorf("%s is not known to be %s on %s; machines catch up when they are reachable%s", key, state, behind, warning)
	}
	_, err = fmt.Fprintf(s.Out, "%s is %s on %s%s\n", key, state, where, warning)
	return err
}
