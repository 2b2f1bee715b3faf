package sites

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
)

func TestAFloodLeavesPlacesInTheHoldForOtherSites(t *testing.T) {
	for _, tt := range []struct {
		name, namespace string
		flooded         int // sites of the namespace shop
	}{
		{"another namespace", "bank", 1},
		{"another site of the namespace", "shop", 1},
		{"another namespace, beside many flooded sites", "bank", 16},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newChanging(nowhere, Traits{})
			c.set(nil, restarting)
			visitors := func(namespace, name string, n int) (held int) {
				s := named(name, nil, to("/", "web"))
				s.Namespace = namespace
				c.table.Store(newTable([]Site{s}))

				before := c.held.len()
				for range n {
					go c.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://a/", nil))
				}
				synctest.Wait()
				return c.held.len() - before
			}

			for i := range tt.flooded {
				visitors("shop", fmt.Sprint("flooded", i), maxHeld)
			}
			if got := visitors(tt.namespace, "quiet", 100); got != 100 {
				t.Errorf("%s: %d of its 100 visitors wait, want all", tt.name, got)
			}
		})
	}
}
