package mask

import (
	"testing"

	"starling.dev/starling/api"
)

func TestWhichValuesAPodsMaskCovers(t *testing.T) {
	secrets := map[string][]version{
		"db":     {{name: "password", value: "OLD-4711-abc"}, {name: "password", value: "NEW-0815-xyz"}, {name: "user", value: "bob"}},
		"token":  {{name: "token", value: "t0k3n-t0k3n"}},
		"erased": {{name: "password", missing: true}, {name: "password", value: "NEW-0815-xyz"}},
	}
	env := func(ref string) api.Fields {
		return api.Fields{"spec.containers.app.env.X": api.Str("${secret/" + ref + "}")}
	}
	const mount = "spec.containers.app.mounts.m."

	for _, tt := range []struct {
		what  string
		specs []api.Fields
		want  string // "" if the output is withheld
	}{
		{"all revisions of a value", []api.Fields{env("db:password")}, "***, ***, t0k3n-t0k3n, bob"},
		{"a secret of an earlier spec", []api.Fields{env("db:password"), env("token:token")}, "***, ***, ***, bob"},
		{"a mounted file", []api.Fields{{mount + "secret": `"db"`, mount + "file": `"password"`}}, "***, ***, t0k3n-t0k3n, bob"},
		{"a short value", []api.Fields{env("db:user")}, ""},
		{"a mount with a short value", []api.Fields{{mount + "secret": `"db"`}}, ""},
		{"an archive", []api.Fields{{mount + "secret": `"token"`, mount + "unpack": "true"}}, ""},
		{"an erased value", []api.Fields{env("erased:password")}, ""},
		{"an unknown secret", []api.Fields{env("other:password")}, ""},
		{"no known use", []api.Fields{{}}, ""},
	} {
		got := ""
		m, ok := ofSpecs(api.DefaultNamespace, tt.specs, func(key api.Key) ([]version, bool) {
			list, known := secrets[key.Name]
			return list, known
		})
		if ok {
			got = m.Tail("OLD-4711-abc, NEW-0815-xyz, t0k3n-t0k3n, bob", false)
		}
		if got != tt.want {
			t.Errorf("%s: %q, want %q", tt.what, got, tt.want)
		}
	}
}
