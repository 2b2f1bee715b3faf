package filter

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"starling.dev/starling/kinds/site/routing"
)

func TestAPodMayShareItsResponseWithFurtherOrigins(t *testing.T) {
	r, sent := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
	r.Header.Set("Origin", "https://c.test")

	w := shareWithOrigin(sent, r, &routing.CORS{Origins: []string{"https://b.test"}, Credentials: true})
	w.Header().Set("Access-Control-Allow-Origin", "https://c.test")
	w.WriteHeader(http.StatusOK)

	if h := sent.Header(); h.Get("Access-Control-Allow-Origin") != "https://c.test" || h.Get("Access-Control-Allow-Credentials") != "" {
		t.Errorf("got %v", h)
	}
}
