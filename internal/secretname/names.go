package secretname

import (
	"slices"
	"strings"
	"unicode"

	"starling.dev/starling/internal/lazy"
)

// hint is what a name says about its value.
type hint int

const (
	unknown  hint = iota // the name says nothing
	setting              // DB_HOST, TOKEN_TTL, PUBLIC_KEY
	webhook              // SLACK_WEBHOOK_URL: the path of its URL is a credential
	possible             // PASSWORD_PROD, PASSWORD_RESET_SUBJECT
	likely               // APP_KEY, ERLANG_COOKIE
	certain              // DB_PASSWORD, API_TOKEN
)

// The patterns match a name as [words] returns it.
var (
	// variant matches a suffix that says which of several values this is, or how it is stored.
	variant = lazy.Regexp(`(_?\d+|_(txt|b64|base64|hex|old|new|value))+$`)

	certainName = lazy.Regexp(`(pass(word|wd|phrase)?|.pwd?|secret|token|masterauth|` +
		`(api|secret|private|access|master|encryption)_?key|key_base)$`)
	likelyName = lazy.Regexp(`(^|_)(keys?|privkey|auth|authorization|credentials?|creds|secrets|passwords|salt|pepper|cookie|pin|pw|` +
		`psk|sk|pat|access_key_id|htpasswd|id_(rsa|ecdsa|ed))$`)
	possibleName = lazy.Regexp(`(^|_)(pass|secret|token|api_?key)_|passw(or)?d|passphrase`)
	webhookName  = lazy.Regexp(`hooks?(_|$)`)
	settingName  = lazy.Regexp(`(by|com|multi|ask|proxy_)pass$|^(old)?pwd$|(^|_)(public|publishable|pub)_(\w+_)?key$|` +
		`(^|_)(site|sort|cache|partition|primary|foreign|routing)_?key$|(^|_)port_auth$`)
	versionName = lazy.Regexp(`(^|_)(version|release|revision|rev|ref|commit|sha|digest|checksum|tag|build|(build|commit|run)_id)$`)
)

// settingWords lists the last words of the names of settings.
var settingWords = strings.Fields(`file path dir url uri endpoint host hostname server address addr domain port user username login
	name email id database db dbname schema bucket region ttl timeout expiry expiration lifetime seconds minutes hours days length
	size enabled disabled required method mode type provider backend driver algorithm policy header prefix issuer audience
	env environment level version release revision rev ref commit sha digest checksum fingerprint tag image build uuid crt cert ca pub`)

// stems has a part of each name that settingName, certainName, likelyName or possibleName matches.
var stems = strings.Fields("pass pw secret token auth key cred salt pepper cookie pin sk pat id")

// hasStem reports whether a text may contain the name of a certain or likely credential. It is far quicker than [hintOf].
func hasStem(text string) bool { return containsAny(strings.ToLower(text), stems) }

// words returns a name in lower case, with an underscore between its words: db_password for dbPassword or DB.PASSWORD.
func words(name string) string {
	spaced := make([]rune, 0, 64)
	var last rune
	for _, r := range name {
		if isWordPart(last) && 'A' <= r && r <= 'Z' {
			spaced = append(spaced, ' ')
		}
		spaced = append(spaced, unicode.ToLower(r))
		last = r
	}

	parts := strings.FieldsFunc(string(spaced), func(r rune) bool { return !isWordPart(r) })
	return variant().ReplaceAllString(strings.Join(parts, "_"), "")
}

func isWordPart(r rune) bool { return ('a' <= r && r <= 'z') || ('0' <= r && r <= '9') }

// hintOf runs for each variable of each spec. Most names have no stem, and so meet none of the slow patterns.
func hintOf(name string) hint {
	name = words(name)
	stem := hasStem(name)
	switch {
	case stem && settingName().MatchString(name):
		return setting
	case stem && certainName().MatchString(name):
		return certain
	case stem && likelyName().MatchString(name):
		return likely
	case webhookName().MatchString(name):
		return webhook
	case slices.Contains(settingWords, name[strings.LastIndexByte(name, '_')+1:]):
		return setting
	case stem && possibleName().MatchString(name):
		return possible
	}
	return unknown
}

// IsSetting reports whether a name says that its value as a whole is no credential, as DB_HOST and username do.
func IsSetting(name string) bool { return slices.Contains([]hint{setting, webhook}, hintOf(name)) }

// NamesVersion reports whether a name says that its value identifies a version, as GIT_SHA does.
func NamesVersion(name string) bool {
	return hintOf(name) == setting && versionName().MatchString(words(name)) && !possibleName().MatchString(words(name))
}
