package pod

import (
	"fmt"
	"path"
	"strings"

	"starling.dev/starling/api"
)

// shellAdvice returns sentences and a space if the command of a container has an operator of the shell as an argument, or else "".
func shellAdvice(spec api.Fields, container string) string {
	operator := strayOperator(CommandWords(spec, container))
	if operator == "" || !containersOf(spec).Get(container).HasCommand() { // the image's entrypoint may pass its arguments to a shell
		return ""
	}
	return fmt.Sprintf(`No shell reads %s.command, so its program gets %q as a plain argument. Write it as [sh, -c, "LINE"]. `,
		containerPath(container), operator)
}

// strayOperator returns the first word of a command that only a shell would understand, or "".
func strayOperator(words []string) string {
	for i, word := range words {
		switch path.Base(word) {
		case "find", "ssh", "watch", "expr", "test", "tmux": // these interpret operators, or pass them on
			return ""
		case "&&", "||":
			return word
		case "|", ";", ">", ">>":
			if i > 0 && !strings.HasPrefix(words[i-1], "-") { // an option may take it as a delimiter
				return word
			}
		}
	}
	return ""
}
