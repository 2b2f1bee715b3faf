package compose

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/kinds/pod"
)

// credentialWords are the words by which a name suggests a credential, as a regular expression.
const credentialWords = `(?:pass(?:word|wd|phrase|code)?|pwd?|secret|token|key|salt|pepper|dsn|p?sk|pat|pin|jwt|auth|cred(?:ential)?|` +
	`webhook|licen[cs]e|mnemonic)s?\d*`

var (
	endsInCredentialWord = lazy.Regexp(`(?i)(?:^|_)` + credentialWords + `$`)
	hasCredentialWord    = lazy.Regexp(`(?i)(?:^|_)` + credentialWords + `_`)
	switchWord           = lazy.Regexp(`(?i)^(?:0|1|yes|no|on|off|true|false|none)$`)
	// credentialForm matches the user of a URL, a parameter with a secret, a private key, and 128 or 256 bits in hexadecimal.
	// The 160 bits of a commit don't count.
	credentialForm = lazy.Regexp(`(?i)://[^/@\s]+@|(?:password|pwd|secret|token|key|sig)=[^\s&;]|PRIVATE KEY-----|^(?:[0-9a-f]{32})+$`)
	longWord       = lazy.Regexp(`[A-Za-z0-9+]{16,}`)
)

// isCredential reports whether a variable is a credential: by its name, by its form, or by the values that are built from it.
func (v *variables) isCredential(project *types.Project, name, text string) bool {
	if text == "" {
		return false
	}
	if confidential(name) || looksLikeCredential(name, text) || reference.MatchString(text) || isMountedAsSecret(project, name) {
		return true
	}

	for whole, l := range v.lines {
		if slices.Contains(l.Uses, name) && isSecretPart(text, whole, l.value) {
			return true
		}
	}
	for at, o := range v.origins {
		s, isSelected := project.Services[at.service]
		if !isSelected {
			s = project.DisabledServices[at.service]
		}
		if slices.Contains(o.Uses, name) && isSecretPart(text, at.name, value(s.Environment[at.name])) {
			return true
		}
	}
	return false
}

// looksLikeCredential reports whether a variable's name or value suggests a credential. It is wider than confidential, since it only
// decides which values stay: a miss puts a default into production, and a false alarm keeps a value, with a note.
func looksLikeCredential(name, text string) bool {
	if endsInCredentialWord().MatchString(name) && !switchWord().MatchString(text) {
		return true
	}
	if hasCredentialWord().MatchString(name) && len(text) >= minReplaced && !strings.HasPrefix(text, "/") { // not SALT_ROUNDS or KEY_FILE
		return true
	}
	return credentialForm().MatchString(text) || slices.ContainsFunc(longWord().FindAllString(text, -1), looksRandom)
}

// looksRandom reports whether a word mixes digits with letters of both cases.
func looksRandom(word string) bool {
	return strings.ContainsAny(word, "0123456789") && word != strings.ToLower(word) && word != strings.ToUpper(word)
}

func isMountedAsSecret(project *types.Project, name string) bool {
	for _, s := range project.Secrets {
		if s.Environment == name {
			return true
		}
	}
	return false
}

// isSecretPart reports whether a part of a named value is the password of a URL. If the name is that of a secret, any place counts.
func isSecretPart(part, name, whole string) bool {
	return strings.Contains(whole, ":"+part+"@") || (confidential(name) && strings.Contains(whole, part))
}

// hasPassword reports whether a text contains a password, whatever the name of its variable.
func hasPassword(text string) bool {
	return len(pod.PlainPasswords(api.Fields{app + "env.TEXT": api.Str(text)})) > 0
}
