package order

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"

	"starling.dev/starling/api"
)

// maxNames bounds the size of an entry.
const maxNames = 32

// Names returns short hashes of the objects that a change set names, whether it changes them or not. Of many, it returns the lowest, so
// two sets from much the same files still share some. always lists objects that count in any case.
func Names(keys []api.Key, always ...api.Key) []string {
	names := hashes(keys)
	names = append(names[:min(len(names), maxNames)], hashes(always)...)
	slices.Sort(names)
	return slices.Compact(names)
}

func hashes(keys []api.Key) (names []string) {
	for _, key := range keys {
		sum := sha256.Sum256([]byte(key.Kind + "/" + key.Name))
		names = append(names, base64.RawURLEncoding.EncodeToString(sum[:6]))
	}
	slices.Sort(names)
	return names
}

// sharesName reports whether two entries name one object.
func (e entry) sharesName(other entry) bool {
	theirs := strings.Fields(other.fields.String(fieldNames))
	return slices.ContainsFunc(strings.Fields(e.fields.String(fieldNames)), func(name string) bool { return slices.Contains(theirs, name) })
}
