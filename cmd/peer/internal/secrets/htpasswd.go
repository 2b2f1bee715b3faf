package secrets

import (
	"fmt"
	"strings"

	"starling.dev/starling/internal/textfile"
	"starling.dev/starling/kinds/site/routing"
)

// htpasswdUsers returns the hashes of an htpasswd file by user. It returns none unless the first entry is a line of such a file.
func htpasswdUsers(name, text string) (map[string]string, error) {
	users := map[string]string{}
	for i, line := range textfile.TrimmedLines(text) {
		if line == "" || line[0] == '#' {
			continue
		}

		user, rest, _ := strings.Cut(line, ":")
		isEntry := routing.IsHash(routing.Stored("", line)) && rest != "" && !strings.Contains(user, "=")
		hash := routing.Stored(user, line)
		switch {
		case !isEntry && len(users) == 0:
			return nil, nil
		case !isEntry || (!routing.IsUsableHash(hash) && !strings.HasPrefix(hash, "{SHA}")):
			return nil, fmt.Errorf("%s:%d: the line has no hash that a site can check; write it with `htpasswd -B`", name, i+1)
		case users[user] != "":
			return nil, fmt.Errorf("%s:%d: the htpasswd file has this user twice; remove one line", name, i+1)
		}
		users[user] = hash
	}
	return users, nil
}
