package routing

import (
	"regexp"
	"strings"

	"starling.dev/starling/internal/lazy"
)

var (
	anyHash = regexp.MustCompile(`^([^:]+:)?\$(2[abxy]?|apr1|[156y]|argon2\w*)\$|^[^:]+:\{SHA\}`)
	// The cost of bcrypt is 14 at most, at which one check takes about a second. The checks of all sites wait for each other.
	usableHash = lazy.Regexp(`^\$(2[aby]\$(0[4-9]|1[0-4])\$[./A-Za-z0-9]{53}|apr1\$[^$]{1,8}\$[./A-Za-z0-9]{22})$`)
)

// IsHash reports whether a stored password has the form of crypt(3), or is a whole line of htpasswd. It is then never taken
// for the password itself.
func IsHash(stored string) bool { return anyHash.MatchString(stored) }

// IsUsableHash reports whether a password can be checked against such a hash: it is of bcrypt or apr1, and not too costly.
func IsUsableHash(stored string) bool { return usableHash().MatchString(stored) }

// Stored returns the password or the hash in a user's value of a secret, which may be the user's line from htpasswd.
// A hash may have a byte-order mark, spaces around it, and the doubled dollar signs of a Compose file. A password keeps all those.
func Stored(user, value string) string {
	line := strings.TrimSpace(strings.TrimPrefix(value, "\ufeff"))
	single := strings.ReplaceAll(line, "$$", "$")
	if IsUsableHash(single[strings.LastIndex(single, ":")+1:]) {
		line = single
	}

	if IsHash(line) {
		return strings.TrimPrefix(line, user+":")
	}
	return strings.TrimRight(value, "\r\n")
}
