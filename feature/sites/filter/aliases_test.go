package filter

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"starling.dev/starling/kinds/site/routing"
)

func TestAliasesOfHeadersAreKeptRemovedOrRefused(t *testing.T) {
	for policy, want := range map[string]struct{ status, headers int }{
		"": {http.StatusOK, 3}, routing.AliasesRemove: {http.StatusOK, 1}, routing.AliasesRefuse: {http.StatusBadRequest, 0},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header = http.Header{"X-Api-Key": {"a"}, "X_api_key": {"b"}, "X.api.key": {"c"}}

		var got http.Header
		New().Serve(w, r, &routing.Options{Aliases: policy}, Visit{}, func(_ http.ResponseWriter, r *http.Request) { got = r.Header })
		if w.Code != want.status || len(got) != want.headers || (got != nil && got.Get("X-Api-Key") != "a") {
			t.Errorf("%q: got %d, and the pod %v; want %+v", policy, w.Code, got, want)
		}
	}
}
