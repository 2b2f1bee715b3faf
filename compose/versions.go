package compose

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
)

// version identifies a text in a way that doesn't help to guess it. Without a cluster, which has the key for that, all have one version.
func (v *variables) version(text string) string {
	if v.stored.fetch == nil {
		return "0"
	}

	key := v.stored.settings()[versionKey]
	if key == "" && v.settings[versionKey] == "" {
		v.settings[versionKey] = rand.Text()
	}
	mac := hmac.New(sha256.New, []byte(key+v.settings[versionKey]))
	mac.Write([]byte(text))
	return fmt.Sprintf("%.5x", mac.Sum(nil))
}
