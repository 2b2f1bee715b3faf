package text

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

// Users returns the table of users and tokens. The caller is marked with a star.
func (s Style) Users(list []*apiv1.UserInfo, wide bool) string {
	rows := [][]string{{"USER", "ROLES", "KEYS", "EXPIRES", "ADDED BY"}}
	for _, u := range list {
		fingerprints := slices.Concat(u.GetKeys(), u.GetWaitingKeys())
		name, keys, expires := u.GetName(), fmt.Sprint(len(fingerprints)), "never"
		if u.GetSelf() {
			name += " *"
		}
		if u.GetWaiting() {
			name += " (waiting)"
		}

		if u.GetToken() {
			keys = "token"
		} else if wide {
			keys = strings.Join(fingerprints, ",")
		}

		if left := time.UnixMilli(u.GetExpiresMs()).Sub(s.Now); u.GetExpiresMs() != 0 && left <= 0 {
			expires = "expired"
		} else if u.GetExpiresMs() != 0 {
			expires = "in " + Age(left)
		}
		rows = append(rows, []string{name, Roles(u.GetRoles()), keys, expires, u.GetCreator()})
	}
	return s.wideIf(wide).Table(rows)
}

// Roles returns a user's roles in words.
func Roles(list []*apiv1.UserRole) string {
	var words []string
	for _, r := range list {
		if r.GetNamespace() == "" {
			words = append(words, r.GetRole()+" in the cluster")
		} else {
			words = append(words, r.GetRole()+" in "+r.GetNamespace())
		}
	}
	return cmp.Or(strings.Join(words, ", "), "none")
}
