package imagestore

import "testing"

func TestReferences(t *testing.T) {
	const sum = "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	for _, c := range []struct {
		given, name string
		local       bool
	}{
		{"nginx", "docker.io/library/nginx:latest", false},
		{"shop/web:3", "docker.io/shop/web:3", false},
		{"localhost/hello:1", "localhost/hello:1", true},
		{"localhost/hello", "localhost/hello:latest", true},
		{"localhost:5000/hello:1", "localhost:5000/hello:1", false},
		{"registry.example/a/b:1@" + sum, "registry.example/a/b@" + sum, false},
	} {
		ref, err := parseRef(c.given)
		if err != nil || ref.name != c.name || ref.local() != c.local {
			t.Errorf("parseRef(%q) = %q, local %v, %v; want %q, %v", c.given, ref.name, ref.local(), err, c.name, c.local)
		}
	}
}

// FuzzParseRef parses image references as users write them. A completed reference must not
// change when it is parsed again.
func FuzzParseRef(f *testing.F) {
	for _, s := range []string{"hello", "localhost/hello:1", "localhost:5000/a/b@sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855", "A/b:"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, given string) {
		ref, err := parseRef(given)
		if err != nil {
			return
		}
		if again, err := parseRef(ref.name); err != nil || again.name != ref.name || again.digest != ref.digest {
			t.Fatalf("%q is %+v, and that is %+v (%v)", given, ref, again, err)
		}
	})
}
