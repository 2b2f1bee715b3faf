// Package secretname tells credentials from other values, by their names and forms. It is pure.
//
// [Credentials] is the rule: its results are masked in output, and stay through a rollback. The others differ in the cost of a mistake.
// [IsObvious] leads to refusals and [GuardsData] to warnings, so they must rarely be wrong. The patterns [Password] and [Token] find
// values in a text that no secret has, and [MayOccurIn] withholds a whole text, so they must rarely miss.
package secretname

import "starling.dev/starling/internal/base/lazy"

// Password and Token are parts of regular expressions. They match a name as programs print it, also with dots and dashes.
const (
	Password = `(?:[\w.-]*(?:passw(?:or)?d|passphrase|pwd|[_.-]pw|[^y\s/]pass)|pass)`
	Token    = `[\w.-]*(?:secret|token|(?:api|access|account|app|secret|private|master|encryption|signing)[_.-]?key(?:_base)?|` +
		`credentials?)`
)

var (
	variable   = lazy.Regexp(`(?i)(pass(word|wd|phrase)?|.pwd|_pw|secret|token|(api|secret|private|access|master|encryption)_?key)$`)
	harmless   = lazy.Regexp(`(?i)(by|com|multi|ask)pass$|^oldpwd$`)
	guardsData = lazy.Regexp(`(?i)pass|pwd|encryption|secret_?key`)
	anyHint    = lazy.Regexp(`(?i)pass(?:[^ei]|$)|pwd|token|secret|key|auth|credential|hook|\S:\S+@|://\S+@|\s-p\S`)
)

// Is reports whether the name of a variable suggests a secret, as MYSQL_PWD and REDISPASS do.
func Is(name string) bool { return variable().MatchString(name) && !harmless().MatchString(name) }

// GuardsData reports whether a name suggests a value that a program stores in its data at the first start, or encrypts it with.
func GuardsData(name string) bool { return guardsData().MatchString(name) }

// MayOccurIn reports whether a text may have a password or a token.
func MayOccurIn(text string) bool { return anyHint().MatchString(text) }
