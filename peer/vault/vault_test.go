package vault

import (
	"bytes"
	"context"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
)

var db = secret.Key("default", "db")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// filled returns a vault with one item.
func filled(t *testing.T) (*Vault, Item) {
	t.Helper()
	v, err := Open(t.TempDir(), []byte("key"))
	must(t, err)
	items, err := v.Seal(db, Refs{}, api.Fields{"spec.values.password": `"hunter2"`})
	must(t, err)
	must(t, v.Put(items...))
	return v, items[0]
}

func TestFileOpensOnlyForItsMachineAndSecret(t *testing.T) {
	v, item := filled(t)
	if got, _ := v.Get(db, item.Ref()); got.Value() != "hunter2" {
		t.Errorf("the value is %q", got.Value())
	}
	raw, _ := os.ReadFile(v.file(db, item.Ref()))
	thief, _ := Open(filepath.Dir(v.dir), []byte("other"))
	if _, ok := thief.Get(db, item.Ref()); ok || bytes.Contains(raw, []byte("hunter2")) {
		t.Error("the file is readable without the key")
	}
	for _, other := range []api.Key{secret.Key("other", "db"), secret.Key("default", "other"), secret.Key("../default", "db")} {
		must(t, os.WriteFile(v.file(other, item.Ref()), raw, 0o600))
		if _, ok := v.Get(other, item.Ref()); ok {
			t.Errorf("%s has the value", other)
		}
	}
}

func TestEraseOverwritesEveryCopy(t *testing.T) {
	for _, suffix := range []string{"", ".new"} {
		v, item := filled(t)
		file, blocks := v.file(db, item.Ref()), filepath.Join(t.TempDir(), "blocks")
		must(t, os.Rename(file, blocks))
		must(t, os.Link(blocks, file+suffix))
		must(t, v.Erase(db, item.Ref()))
		raw, _ := os.ReadFile(blocks)
		if left, _ := os.ReadDir(v.dir); len(left) > 0 || len(bytes.Trim(raw, "\x00")) > 0 {
			t.Errorf("%v and %x are left", left, raw)
		}
	}
}

func TestForgedValuesAreIgnored(t *testing.T) {
	v, held := filled(t)
	_, wanted := filled(t) // the same value, with another salt
	answers := [][]byte{nil, held.Salted, wanted.Salted[:saltSize+1]}
	f := Follower{Vault: v, Ask: func(context.Context, api.Key, []string) iter.Seq[[]byte] { return slices.Values(answers) }}
	if got, err := f.Read(t.Context(), db, wanted.Ref()); err == nil || got.Value() != "" {
		t.Errorf("got %q, %v", got.Value(), err)
	}
	answers = append(answers, wanted.Salted)
	if got, err := f.Read(t.Context(), db, wanted.Ref()); got.Value() != "hunter2" {
		t.Errorf("got %q, %v", got.Value(), err)
	}
}
