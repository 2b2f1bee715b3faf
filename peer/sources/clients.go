package sources

import (
	"maps"
	"slices"
	"sync"

	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/internal/syncs"
)

// Clients holds a client for each member that can be called, by name.
type Clients map[string]apiv1connect.StarlingClient

// Ask sends a question to all members at once, and returns a function that waits for them. question asks one
// member and returns a function that stores the answer; Ask calls these functions one at a time. Members that
// fail are added to unreachable.
func (o Clients) Ask(unreachable *[]string, question func(apiv1connect.StarlingClient) (take func(), err error)) (wait func()) {
	var mu sync.Mutex
	return syncs.Start(slices.Collect(maps.Keys(o)), syncs.All, func(name string) {
		take, err := question(o[name])
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			*unreachable = append(*unreachable, name)
			return
		}
		take()
	})
}
