package diagnose

import (
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/peer"
)

// NoSuch returns the error for an object that doesn't exist.
func NoSuch(c *peer.Core, key api.Key) *api.Error {
	if name, run, earlier := strings.Cut(key.Name, "@"); earlier {
		key.Name = name
		return api.Errorf(api.NotFound, "only `peer analyze %s@%s` accepts an earlier revision of %s; `peer get %s --at %s` shows its spec", key, run, key, key, run)
	}
	if past, known := explain.New(c, explain.Input{Now: time.Now()}).Missing(key); known {
		return api.Errorf(api.NotFound, "%s", strings.TrimSpace(fmt.Sprintf("%s does not exist: %s. %s", key, past.Sentence, past.Remedy.Text)))
	}
	return api.Errorf(api.NotFound, "%s does not exist; list the existing objects with `peer get %s`", key, plural(c, key.Kind))
}

func plural(c *peer.Core, kind string) string {
	if k, ok := c.Catalog().KindByName(kind); ok {
		return k.Plural
	}
	return kind
}
