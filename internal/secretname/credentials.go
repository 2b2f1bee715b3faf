package secretname

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"starling.dev/starling/internal/lazy"
)

// maxScanned is the size of the largest value that is searched for credentials. A larger one is data, and no setting.
const maxScanned = 1 << 20

var (
	switchValue = lazy.Regexp(`(?i)^(|0|1|yes|no|on|off|true|false|none|null)$`)
	filePath    = lazy.Regexp(`^(file://)?(\.{1,2}|/(run|etc|var|opt|usr|home|root|app|srv|mnt|tmp|data|config|certs?|keys?|secrets?))/` +
		`[\w./-]+$|^/[\w./-]+\.[a-z\d]{2,4}$`)

	privateKey = lazy.Regexp(`-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----((?s:.*?))(?:-----END|$)`)
	knownToken = lazy.Regexp(`\b(eyJ[\w-]{8,}\.[\w.-]+|(?:gh[opsur]_|github_pat_|glpat-|xox[abps]-|[sr]k_(?:live|test)_|whsec_|sk-)` +
		`[\w-]{16,})`)
	botToken = lazy.Regexp(`(` + BotToken + `)`)
	// assignment matches a setting in a connection string, a query, a command line, or a file of most formats.
	assignment = lazy.Regexp(`([A-Za-z][\w.-]*)["']?[ \t]*(?:=>|=|:[ \t]|["']:|["'],)[ \t]*(?:"([^"\n]*)"|'([^'\n]*)'|([^\s;&"']+))`)
	// directive matches a setting without an equals sign, as in redis.conf or a command's flag.
	directive = lazy.Regexp(`(?m)(?:^[ \t]*|--)([A-Za-z][\w-]*)[ \t]+(?:"([^"\n]*)"|'([^'\n]*)'|([^\s"'=:-][^\s;]*))(?:;|[ \t]*$|[ \t]+-)`)
	// flag matches an option in the middle of a command. Its value is more than a word, which might be prose.
	flag = lazy.Regexp(`(?:^|\s)--([A-Za-z][\w-]*)[ \t]+(?:"([^"\n]*)"|'([^'\n]*)'|(\w[^\s;"']*[\d~_][^\s;"']*))`)
	// shortFlag matches the password that a common client takes after one letter.
	shortFlag = lazy.Regexp(`(?:^|[\s;&|("'/])` +
		`(?:(?:redis|valkey|keydb)-cli\b[^\n;|&]*?\s-a\s+|(?:mysql|mariadb)[\w-]*\s(?:[^\n;|&]*?\s)?-p|` +
		`(?:mongo(?:sh|dump|restore)?\s(?:[^\n;|&]*?\s)?|sshpass\s+)-p\s+|mosquitto_\w+[^\n;|&]*?\s-P\s+|` +
		`curl\b[^\n;|&]*?\s(?:-u|--user)\s+["']?[^\s:]*:)["']?([^\s"'$;-][^\s"';]*)`)
	// namesake matches a host or a user that is named like such a client.
	namesake = lazy.Regexp(`(?:^|\s)(?:-[huU]|--?(?:host|user)|\S*su)\s+(?:mysql|mariadb|mongo)\s`)
	// element matches a setting in XML, whose name is that of the element or that in an attribute.
	element = lazy.Regexp(`<(?:[\w:.-]+\s+(?:key|name)=["']([\w:.-]+)["']|([\w:.-]+))` +
		`(?:\s+value=["']([^"'\n]+)["']|(?:\s[^<>]*)?>\s*(?:<!\[CDATA\[(.+?)\]\]>|([^<>\n]*[^<>\s]))\s*</)`)
	// netrcPassword matches an entry of a netrc file, and bracedPassword one with special characters in a connection string of ODBC.
	netrcPassword  = lazy.Regexp(`(?m)^[ \t]*(?:machine\s+\S+(?:\s+login\s+\S+)?|default\s+login\s+\S+)\s+password\s+"?([^\s"]+)`)
	bracedPassword = lazy.Regexp(`(?i);[ \t]*(?:pwd|password)=\{([^{}\n]+)\}`)
	// expression matches a setting's value that is code, or a placeholder of a template.
	expression = lazy.Regexp(`^(\$[{(]|\x60|\{\{|%\(|\$[A-Z_]+$|[A-Za-z_.]+[(\[]|(this|self|process|config|req)\.)`)

	address     = lazy.Regexp(`://[^\s"'<>]*`)
	urlPassword = lazy.Regexp(`^://[^:/]*:(\D.*|\d+[^\d/].*|\d+)@`)
	urlToken    = lazy.Regexp(`^(?:https?)://([^:/@]+)@`)
	// goPassword matches the DSN of Go's driver for MySQL, which has no scheme.
	goPassword = lazy.Regexp(`^[\w.-]+:(\S+)@(?:tcp|unix)\(`)
	hookURL    = lazy.Regexp(`^://(hooks\.|[^/]*/(.*/)?(web)?hooks?/|api\.telegram\.org/|hc-ping\.com/)`)
	// notifier matches the schemes with which Apprise and Shoutrrr name a service. The token may be anywhere in such a URL.
	notifier = lazy.Regexp(`^(tgram|telegram|discord|slack|gotifys?|pover|pushover|pbul|pushbullet|(ms)?teams|mmosts?|mattermost)$`)
	token    = lazy.Regexp(`^[\w+/=.~-]{20,}$`)
)

// forms has the patterns whose first group is a credential. Each match contains one of the pattern's cues, which are found
// a hundred times faster.
var forms = []struct {
	pattern func() *regexp.Regexp
	cues    []string
}{
	{privateKey, []string{"PRIVATE KEY"}},
	{knownToken, strings.Fields("eyJ gho_ ghp_ ghs_ ghu_ ghr_ github_pat_ glpat- xox k_live_ k_test_ whsec_ sk-")},
	{botToken, []string{":AA"}},
	{goPassword, []string{"@tcp(", "@unix("}},
	{netrcPassword, []string{"password"}},
	{bracedPassword, []string{"={"}},
	{shortFlag, []string{"-cli", "mysql", "mariadb", "mongo", "sshpass", "mosquitto_", "curl"}},
}

// IsCredential reports whether a named value is a credential, or contains one.
func IsCredential(name, value string) bool { return len(Credentials(name, value)) > 0 }

// Credentials returns the credentials in a named value, sorted, each once. The name is that of a variable or a file, or empty.
//
// The result has the whole value, without surrounding space, if its name or its randomness says so. It also has the parts that their
// form gives away: the password of a URL or a connection string, the token of a DSN or a webhook, a private key, a file's passwords.
func Credentials(name, value string) []string {
	value = strings.TrimSpace(value)
	if len(value) > maxScanned {
		return nil
	}

	says := hintOf(name)
	found := slices.Concat(inAddresses(value, says == webhook), inSettings(value), inElements(value))
	for _, f := range forms {
		if containsAny(value, f.cues) {
			found = append(found, groups(f.pattern(), namesake().ReplaceAllString(value, " "))...)
		}
	}
	if isWhole(says, value) {
		found = append(found, value)
	}

	slices.Sort(found)
	return slices.Compact(found)
}

// ByForm returns the parts of a value that are credentials under any name, such as the password of a URL.
func ByForm(value string) []string { return Credentials("host", value) }

// ByName reports whether a name says that its value is a credential, however that looks.
func ByName(name, value string) bool { return hintOf(name) >= possible && IsCredential(name, value) }

// ByLookAlone reports whether a value counts as a credential only because it looks random, as the id of a commit does.
func ByLookAlone(name, value string) bool {
	return IsCredential(name, value) && !ByName(name, value) && len(ByForm(value)) == 0
}

// IsObvious reports whether a named value has a password beyond reasonable doubt. It leads to refusals, so it must rarely be wrong.
func IsObvious(name, value string) bool {
	value = strings.TrimSpace(value)
	if hintOf(name) == certain && isWhole(certain, value) {
		return true
	}
	return privateKey().MatchString(value) || slices.ContainsFunc(address().FindAllString(value, -1), urlPassword().MatchString)
}

// isWhole reports whether a value as a whole is a credential.
func isWhole(says hint, value string) bool {
	if switchValue().MatchString(value) || filePath().MatchString(value) {
		return false
	}

	switch says {
	case certain, likely:
		return true
	case possible:
		return !strings.ContainsAny(value, " \n") && strings.ContainsFunc(value, unicode.IsLetter)
	case unknown, webhook:
		return looksRandom(value)
	}
	return false
}

// looksRandom reports whether a text is long, and changes between digits and letters, or to upper case, more often than names do.
func looksRandom(text string) bool {
	if !token().MatchString(text) {
		return false
	}

	changes := 0
	for i := 1; i < len(text); i++ {
		a, b := rune(text[i-1]), rune(text[i])
		crosses := (unicode.IsDigit(a) && unicode.IsLetter(b)) || (unicode.IsLetter(a) && unicode.IsDigit(b))
		if crosses || (unicode.IsLower(a) && unicode.IsUpper(b)) {
			changes++
		}
	}
	return changes*4 >= len(text)
}

// inAddresses returns the credentials of the URLs in a text. isHook says that they are webhooks.
func inAddresses(text string, isHook bool) (found []string) {
	for rest := text; strings.Contains(rest, "://"); {
		at := strings.Index(rest, "://")
		scheme := rest[strings.LastIndexFunc(rest[:at], func(r rune) bool { return !unicode.IsLetter(r) })+1 : at]
		one := address().FindString(rest[at:])
		if next := strings.Index(one[1:], "://"); next >= 0 {
			one = one[:next+1]
		}
		rest = rest[at+len(one):]

		logins := append(groups(urlPassword(), one), groups(urlToken(), scheme+one)...)
		for _, login := range logins {
			found = append(found, login)
			if decoded, err := url.PathUnescape(login); err == nil {
				found = append(found, decoded)
			}
		}
		if len(logins) == 0 && strings.HasPrefix(scheme, "http") {
			found = append(found, inPath(one, isHook || hookURL().MatchString(one))...)
		}
		if notifier().MatchString(scheme) {
			found = append(found, inNotifier(one)...)
		}
	}
	return found
}

// inNotifier returns the tokens in the URL of a notifier without its scheme. They have letters of both cases, unlike hosts and ids.
func inNotifier(address string) (found []string) {
	address, _, _ = strings.Cut(address, "?")
	for part := range strings.FieldsFuncSeq(address, func(r rune) bool { return strings.ContainsRune("/:@,", r) }) {
		hasBothCases := part != strings.ToLower(part) && part != strings.ToUpper(part)
		if looksRandom(part) || (hasBothCases && len(part) >= 12 && part[0] != '#') {
			found = append(found, part)
		}
	}
	return found
}

// inPath returns the tokens in the path and the query of a URL without its scheme.
func inPath(address string, isHook bool) (found []string) {
	parts := strings.FieldsFunc(address[len("://"):], func(r rune) bool { return strings.ContainsRune("/?&=#", r) })
	for _, part := range parts[min(1, len(parts)):] {
		isWord := len(part) < 16 && !strings.ContainsFunc(part, unicode.IsDigit)
		if looksRandom(part) || (isHook && !isWord && len(part) >= 8) {
			found = append(found, part)
		}
	}
	return found
}

// inSettings returns the values of those settings in a text that are named like a credential.
func inSettings(text string) (found []string) {
	for line := range strings.Lines(text) {
		if hasStem(line) {
			found = append(found, inLine(line)...)
		}
	}
	return found
}

// inLine is like [inSettings], for one line.
func inLine(text string) (found []string) {
	oneOptionALine := strings.ReplaceAll(text, " --", "\n--") // a match ends with the next dash
	for _, m := range slices.Concat(directive().FindAllStringSubmatch(oneOptionALine, -1), flag().FindAllStringSubmatch(text, -1)) {
		value, isSwitch := m[2]+m[3]+m[4], strings.HasPrefix(m[1], "no-")
		if !isSwitch && hintOf(m[1]) == certain && isWhole(certain, value) && !expression().MatchString(value) {
			found = append(found, value)
		}
	}

	for rest := text; ; {
		at := assignment().FindStringSubmatchIndex(rest)
		if at == nil {
			return found
		}

		m := assignment().FindStringSubmatch(rest[at[0]:at[1]])
		value := m[2] + m[3] + m[4]
		if isCredentialSetting(m[1], value) {
			found = append(found, value)
			rest = rest[at[1]:]
		} else {
			rest = rest[at[3]:] // the value may hold further settings
		}
	}
}

// inElements is like [inSettings], for XML.
func inElements(text string) (found []string) {
	for _, m := range element().FindAllStringSubmatch(text, -1) {
		if value := m[3] + m[4] + m[5]; isCredentialSetting(m[1]+m[2], value) {
			found = append(found, value)
		}
	}
	return found
}

// isCredentialSetting reports whether a setting inside a text is a credential. There, Pwd is a password unless it is a directory.
func isCredentialSetting(name, value string) bool {
	if !hasStem(name) {
		return false
	}

	says := hintOf(name)
	if strings.EqualFold(name, "pwd") && !strings.HasPrefix(value, "/") {
		says = certain
	}

	if says == certain {
		return isWhole(says, value) && !expression().MatchString(value)
	}
	return says == likely && looksRandom(value)
}

// groups returns the first group of each match, without surrounding space.
func groups(pattern *regexp.Regexp, text string) (list []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		if group := strings.TrimSpace(m[1]); group != "" {
			list = append(list, group)
		}
	}
	return list
}

func containsAny(text string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}
