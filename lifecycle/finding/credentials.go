package finding

import (
	"regexp"
	"strings"

	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/secretname"
)

// hidden replaces each masked part of a text, whatever its length.
const hidden = "***"

// Parts of the patterns. A text may have been quoted, so its quotation marks may have backslashes.
const (
	quotedValue = `\\"(?:[^\\\n]|\\\\\\"|\\[^"])*(?:\\")?|"(?:[^"\\\n]|\\.)*"?|'[^'\n]*'?`
	anyValue    = `(` + quotedValue + `|\S*[^\s"])`
	// nameStart rules out the last part of a path, as in "open /run/db_password: permission denied".
	nameStart    = `(?i)(?:^|[^\w./-])`
	passwordName = secretname.Password
	tokenName    = secretname.Token
	assignment   = `\\*["']?\]?[ \t]*(?:=>|[=:])[ \t]*`
	// workingDirectory matches the shell's variables. After a semicolon, PWD is the password of a connection string.
	workingDirectory = `^[^\w;]?(?:OLD)?PWD[\\"':= ]+/`
)

// credentialForm is one way in which programs print credentials.
type credentialForm struct {
	pattern func() *regexp.Regexp // its group is the credential
	except  func() *regexp.Regexp // matches the whole matches that have none. Optional.
}

var credentialForms = []credentialForm{
	{pattern: lazy.Regexp(`-----BEGIN [A-Z ]*PRIVATE KEY-----((?s:.*?))(?:-----END|$)`)},

	// Logins and tokens in addresses.
	{lazy.Regexp(`://[^\s:/"\[]*:([^\s"]+)@`), lazy.Regexp(`^://[^:]*:\d+/[^:]*$`)},
	{pattern: lazy.Regexp(`://([^\s:/@"]{16,})(?::\**)?@`)},
	{lazy.Regexp(`(?:^|[\s"'=(])[\w.-]+:([^\s"/][^\s"]*)@[\w(/\[]+`), lazy.Regexp(`@sha\d+$|mailto:|:<|://`)},
	{pattern: lazy.Regexp(`(?i)[?&](?:key|auth|sig|[\w-]*signature)=([^\s&"]+)`)},
	{pattern: lazy.Regexp(`(?:hooks\.slack\.com/\w+/|/(?:web)?hooks/|/bot\d+:)([\w/-]{24,})`)},

	// Headers, settings and flags.
	{pattern: lazy.Regexp(`(?i)\b(?:authorization|cookie)` + assignment + `[\[\\"']*([^\n"'\\]+)`)},
	{pattern: lazy.Regexp(`(?i)\bbearer ([\w.~+/=-]{16,}|[\w.~+/-]*\d[\w.~+/=-]*)`)},
	{lazy.Regexp(nameStart + passwordName + assignment + anyValue), lazy.Regexp(`: (YES|NO)\)\W*$|` + workingDirectory)},
	{lazy.Regexp(nameStart + tokenName + assignment + anyValue), lazy.Regexp(`(^|\W)(secret|token|credentials?): [a-z-]+\W*$`)},
	{pattern: lazy.Regexp(`(?i)--(?:` + passwordName + `|` + tokenName + `) +` + anyValue), except: lazy.Regexp(` (-.*|[A-Z]+\W*)$`)},
	{pattern: lazy.Regexp(`(?i)--(?:` + passwordName + `|` + tokenName + `)\\*["'],? ?(` + quotedValue + `)`)},
	{pattern: lazy.Regexp(`(?i)<(?:` + passwordName + `|` + tokenName + `)>([^<\n]+)</`)},
	{pattern: lazy.Regexp(`[A-Z\d]_(?:KEY|AUTH)=` + anyValue)},
	{pattern: lazy.Regexp(`(?i)\b(?:password|identified by) +(` + quotedValue + `)`)},
	{pattern: lazy.Regexp(`\b(?:(?:mysql|mariadb)[\w-]* (?:.* )?-p|redis-cli (?:.* )?-a +|curl (?:.* )?(?:-u|--user) +)` + anyValue)},

	// Tokens that have a known form.
	{pattern: lazy.Regexp(`\b(eyJ[\w-]{8,}\.[\w.-]+|(?:gh[opsur]_|github_pat_|glpat-|xox[abps]-|[sr]k_live_|AKIA)[\w-]{16,})`)},
	{pattern: lazy.Regexp(`(` + secretname.BotToken + `)`)},
}

// colour matches a terminal's code for a colour, also in a quoted text. Loggers put one between a name and its value.
var colour = lazy.Regexp(`(?:\x1b|\\+(?:x1b|u001b))\[[\d;]*m`)

// MaskCredentials hides the passwords and tokens in a text that their form or their context gives away. Call it before a text is
// shortened, which may remove the context. A text with credentials loses its colours.
func MaskCredentials(text string) string {
	plain := colour().ReplaceAllString(text, "")
	masked := plain
	for _, form := range credentialForms {
		masked = form.mask(masked)
	}

	if masked == plain {
		return text
	}
	return masked
}

func (f credentialForm) mask(text string) string {
	var masked strings.Builder
	copied := 0
	for _, at := range f.pattern().FindAllStringSubmatchIndex(text, -1) {
		if f.except != nil && f.except().MatchString(text[at[0]:at[1]]) {
			continue
		}

		start, end := at[2], at[3]
		if strings.Trim(text[start:end], `*"'\,;)}]`) != "" { // otherwise it is empty, or masked already
			masked.WriteString(text[copied:start] + hidden)
			copied = end
		}
	}
	return masked.String() + text[copied:]
}

// MayShowCredential reports whether a text may have a password or a token. The masks know only the cluster's secrets.
func MayShowCredential(text string) bool { return secretname.MayOccurIn(text) }
