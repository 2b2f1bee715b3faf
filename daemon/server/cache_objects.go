package server

import (
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

// objectCache caches answers about single objects. They are valid for one version of the core: until it changes,
// the core would answer the same.
type objectCache struct {
	mu sync.RWMutex // guards the fields below
	// version is the core's version that all cached answers belong to.
	version uint64
	byKey   map[api.Key]*apiv1.GetResponse
}

// maxAnswers bounds the number of cached answers.
const maxAnswers = 4096

// Of returns the cached answer about an object at a version, with the current time.
func (a *objectCache) Of(version uint64, key api.Key) (*apiv1.GetResponse, bool) {
	a.mu.RLock()
	res, ok := a.byKey[key]
	ok = ok && a.version == version
	a.mu.RUnlock()
	if !ok {
		return nil, false
	}
	v := res.GetView()
	return &apiv1.GetResponse{Objects: res.GetObjects(), View: &apiv1.View{
		Machine: v.GetMachine(), TimeMs: time.Now().UnixMilli(), Unreachable: v.GetUnreachable(), SilentSinceMs: v.GetSilentSinceMs(),
		Voters: v.GetVoters(), Majority: v.GetMajority(),
	}}, true
}

// Keep caches an answer. It must not be modified afterwards.
func (a *objectCache) Keep(version uint64, key api.Key, res *apiv1.GetResponse) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if version < a.version {
		return
	}
	if a.byKey == nil || version > a.version || len(a.byKey) >= maxAnswers {
		a.version, a.byKey = version, map[api.Key]*apiv1.GetResponse{}
	}
	a.byKey[key] = res
}
