package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

func TestTheSitesOfAServiceGetItsErrorPage(t *testing.T) {
	page := filepath.Join(t.TempDir(), "sorry.html")
	if err := os.WriteFile(page, []byte("sorry"), 0o600); err != nil {
		t.Fatal(err)
	}

	const labels = `labels: {caddy: %s.test, caddy.reverse_proxy: "{{upstreams 80}}"}`
	converts(t, fmt.Sprintf(`a: {image: a, x-error-page: %q, `+labels+`}, b: {image: a, `+labels+`}`, page, "a", "b"), map[string]string{
		"Site/a-test spec.errorPage.config": `"a-error-page"`, "Site/b-test spec.errorPage.config": "",
		"Config/a-error-page " + api.Child("spec.files", "page.html"): `"sorry"`,
	})
}

func TestAnErrorPageMustBeAPublicFile(t *testing.T) {
	for _, given := range []string{"lost.html", "html", "tls.key", ".env.live", "large", "[a]", `""`} {
		_, err := read(t, `a: {image: a, x-error-page: `+given+`}`, Options{})
		if err == nil || !strings.Contains(err.Error(), "services.a.x-error-page: ") {
			t.Errorf("%s: got %v, want a refusal", given, err)
		}
	}
}
