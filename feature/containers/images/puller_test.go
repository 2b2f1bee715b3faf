package images

import (
	"strings"
	"testing"

	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
)

func TestFaultySettingsOfRegistriesGetAWarning(t *testing.T) {
	for spec, want := range map[string]string{
		`{values: {HTTPS_PROXY: "p.example:3128", NO_PROXY: "a b"}, files: {a.example/url: "http://a.example"}}`: "",

		`{files: {a.example/mirror: "https://b.example"}}`:       "is unknown",
		`{files: {a.example/url: "b.example:5000"}}`:             "begin with https:// or http://",
		`{files: {a.example/ca.crt: junk}}`:                      "holds no certificate",
		`{files: {ca.crt: junk, a.example/url: "http://a"}}`:     "holds no certificate",
		`{values: {HTTP_PROXY: "ftp://p.example"}}`:              "must be an address",
		`{values: {https_proxy: "http://ann:sesame@p.example"}}`: "must not hold a login",
	} {
		specs, err := kinds.Catalog().ParseYAML("test.yaml", []byte("{kind: Config, name: registries, spec: "+spec+"}"))
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(RegistryFaults(lifecycle.Edited{Key: specs[0].Key, After: specs[0].Fields}), "\n")
		if (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "\n") || strings.Contains(got, "sesame") {
			t.Errorf("%s: the warnings are %q, want %q", spec, got, want)
		}
	}
}
