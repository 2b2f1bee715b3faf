package secretname

import "starling.dev/starling/internal/lazy"

// Password and Token are parts of regular expressions. They match a name as programs print it, also with dots and dashes.
const (
	Password = `(?:[\w.-]*(?:passw(?:or)?d|passphrase|pwd|[\w.-]pw|[^y\s/]pass)|pass)`
	Token    = `[\w.-]*(?:secret|token|(?:api|access|account|app|secret|private|master|encryption|signing)[_.-]?key(?:_base)?|` +
		`credentials?)`
)

// BotToken is a part of a regular expression that matches the token of a Telegram bot.
const BotToken = `\d{5,}:AA[\w-]{30,}`

var (
	guardsData = lazy.Regexp(`(?i)pass|pwd|encryption|secret_?key`)
	anyHint    = lazy.Regexp(`(?i)pass(?:[^ei]|$)|pwd|token|secret|key|auth|credential|hook|\S:\S+@|://\S+@|\s-p\S`)
)

// GuardsData reports whether a name suggests a value that a program stores in its data at the first start, or encrypts it with.
func GuardsData(name string) bool { return guardsData().MatchString(name) }

// MayOccurIn reports whether a text may have a password or a token.
func MayOccurIn(text string) bool { return anyHint().MatchString(text) }
