package rollback

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

const (
	app      = "spec.containers.app."
	password = "${secret/variables:RP}"
)

var (
	web       = api.Key{Kind: "Deployment", Namespace: "shop", Name: "web"}
	variables = secret.Key("shop", secret.Variables)
)

// rotated returns a project whose RP is New-Redis-2, and had some earlier values. Each reference of its vault is its own value.
func rotated(spec api.Fields, earlier ...string) Credentials {
	k := Credentials{
		now:   specs{web: spec, variables: {"spec.values.RP": api.Str("New-Redis-2")}},
		value: func(_ api.Key, ref string) (string, bool) { return ref, ref != "" },
	}
	for _, text := range earlier {
		k.earlier = append(k.earlier, sealed{valueName{variables, "RP"}, text})
	}
	return k
}

func apply(key api.Key, f api.Fields) peer.Edit {
	return peer.Edit{Kind: peer.EditApply, Key: key, Fields: f, Undo: true}
}

func TestARollbackKeepsTheReferenceToAChangedCredential(t *testing.T) {
	const refused, commit = "refused", "3f2a9c1e07b4d6a8c0e2f4a6b8d0c2e41b7d9f3a"
	words := func(line string) string { return api.List(strings.Split(line, "|")...) }
	for _, c := range []struct{ path, old, now, stored, want string }{
		{app + "args", words("--requirepass|Old-1"), words("--requirepass|" + password), "", words("--requirepass|" + password)},
		{app + "args", words("--requirepass|Old-1|-a"), words("-b|--requirepass|" + password), "", words("--requirepass|" + password + "|-a")},
		{app + "args", words("--db|1|--password|old"), words("--db|1|--password|" + password), "", words("--db|1|--password|" + password)},
		{app + "probes.ready.exec", words("ping|-pold"), words("ping|-p" + password), "old", words("ping|-p" + password)},
		{app + "env.HOOK", api.Str("https://hooks.example/T0123456789"), api.Str(password), "", api.Str(password)},
		{app + "env.URL", api.Str("db://a:Old-1@one"), api.Str("db://a:" + password + "@${secret/variables:HOST@1}"), "",
			api.Str("db://a:" + password + "@one")},
		{app + "command", words("sh|-c|run Old-Redis-1"), "", "Old-Redis-1", words("sh|-c|run " + password)},
		{"spec.labels.widget", api.Str("Old-Redis-1"), "", "Old-Redis-1", ""},

		{app + "env.URL", api.Str("redis://cache"), api.Str(password), "", api.Str("redis://cache")},
		{app + "env.A", api.Str("${secret/variables:W@1}/" + password), api.Str("${secret/variables:W@2}/" + password), "variables:RP}",
			api.Str("${secret/variables:W@1}/" + password)},
		{app + "env.USER", api.Str("postgres"), api.Str("postgres"), "postgres", api.Str("postgres")},
		{app + "args", words("--requirepass|New-Redis-2"), words("--requirepass|" + password), "", words("--requirepass|New-Redis-2")},
		{app + "image", api.Str("app:Old-Redis-1"), "", "Old-Redis-1", api.Str("app:Old-Redis-1")},
		{"spec.hostname", api.Str(commit), "", commit, api.Str(commit)},

		{app + "args", words("a --requirepass Old-1"), words("b --requirepass " + password), "", refused},
		{"spec.hostname", api.Str("Old-Redis-1"), "", "Old-Redis-1", refused},
	} {
		edits, notes, fault := rotated(api.Fields{c.path: c.now}, c.stored).Keep([]peer.Edit{apply(web, api.Fields{c.path: c.old})})
		got := refused
		if fault == nil {
			got = edits[0].Fields[c.path]
		}
		if isNamed := strings.Contains(fmt.Sprint(notes), "RP keeps"); got != c.want || isNamed != (got != c.old && got != refused) {
			t.Errorf("%s: %s becomes %s with the notes %q, want %s", c.path, c.old, got, notes, c.want)
		}
	}
}

func TestOnlyAFailedTrialBringsBackACredentialThatItsSpecShows(t *testing.T) {
	k, inventory := rotated(api.Fields{app + "args": api.List("--requirepass", password)}), config.Key("shop", config.Inventory)
	undoing := []peer.Edit{
		apply(web, api.Fields{app + "args": api.List("--requirepass", "Old-1")}),
		apply(variables, api.Fields{"spec.values.RP": api.Str("Old-1")}),
		apply(inventory, api.Fields{config.InventoryVariables: api.Str(`{"RP":"Old-1","TAG":"1"}`)}),
	}

	edits, _, fault := k.Keep(undoing)
	if got := fmt.Sprint(edits); fault != nil || strings.Contains(got, "Old-1") || !strings.Contains(got, "TAG") {
		t.Errorf("the rollback of the change set is %s, %v; want it without the old password", got, fault)
	}
	if notes := fmt.Sprint(k.Name(undoing)); !strings.Contains(notes, "RP is back in clear text") {
		t.Errorf("the notes of a failed trial are %s, want one about RP", notes)
	}
}

func mounting(kind, name, file string) api.Fields {
	return api.Fields{app + "mounts.m." + kind: api.Str(name), app + "mounts.m.file": api.Str(file), app + "mounts.m.path": api.Str("/f")}
}

func TestAFileThatIsOnlyACredentialStaysInItsSecret(t *testing.T) {
	k := rotated(mounting("secret", "pw", "pw"))
	k.now[secret.Key("shop", "pw")] = api.Fields{"spec.values.pw": api.Str("New-2")}

	edits, notes, fault := k.Keep([]peer.Edit{
		apply(config.Key("shop", "pw"), api.Fields{"spec.files.pw": api.Str("Old-1")}), apply(web, mounting("config", "pw", "pw")),
	})
	if fault != nil || len(edits) != 1 || !maps.Equal(edits[0].Fields, k.now[web]) || len(notes) != 1 {
		t.Errorf("got %v, %q, %v; want only the current mount, and a note", edits, notes, fault)
	}
}

func TestAFileOfSettingsIsNamedIfItsCredentialsGoBack(t *testing.T) {
	holder := secret.Key("shop", "compose-cnf")
	for old, want := range map[string]bool{"port = 1\npassword = Old-Pass-1": true, "port = 1\npassword = New-Pass-2": false} {
		k := rotated(mounting("secret", holder.Name, "cnf"))
		k.now[holder] = api.Fields{"spec.values.cnf": api.Str("port = 2\npassword = New-Pass-2")}

		for _, undoing := range [][]peer.Edit{
			{apply(holder, api.Fields{"spec.values.cnf": api.Str(old)})},
			{apply(config.Key("shop", "cnf"), api.Fields{"spec.files.cnf": api.Str(old)}), apply(web, mounting("config", "cnf", "cnf"))},
		} {
			edits, notes, _ := k.Keep(undoing)
			if got := strings.Contains(fmt.Sprint(notes), "credentials are back in cnf"); got != want || len(edits) != len(undoing) {
				t.Errorf("%q: got %v and the notes %q, want the file back, and named: %t", old, edits, notes, want)
			}
		}
	}
}

func TestARollbackGivesNoFileTheFormerValueOfACredentialThatStays(t *testing.T) {
	key := secret.Key("shop", secret.MountedPrefix+"pgpass")
	for earlier, isRefused := range map[string]bool{"db:5432:shop:Old-Redis-1": true, "other:5432:shop:New-Redis-2": false} {
		k := rotated(mounting("secret", key.Name, "value"), "Old-Redis-1")
		k.now[key] = api.Fields{"spec.values.value": api.Str("db:5432:shop:New-Redis-2")}

		_, _, fault := k.Keep([]peer.Edit{apply(key, api.Fields{"spec.values.value": api.Str(earlier)})})
		if (fault != nil) != isRefused {
			t.Errorf("back to %s: got %v, want a refusal: %v", earlier, fault, isRefused)
		}

		delete(k.now, web)
		_, _, fault = k.Keep([]peer.Edit{
			apply(key, api.Fields{"spec.values.value": api.Str(earlier)}), apply(web, mounting("secret", key.Name, "value")),
		})
		if (fault != nil) != isRefused {
			t.Errorf("back to %s, with a workload that comes back: got %v, want a refusal: %v", earlier, fault, isRefused)
		}
	}
}
