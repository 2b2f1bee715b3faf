package compose

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// settingLines maps the path of a setting, such as ".services.web.mem_limit", to each FILE:LINE that sets it. The items
// of a list have the path of the list.
type settingLines map[string][]string

// maxPlaces is how many lines a message names for one setting.
const maxPlaces = 3

func (s settingLines) add(path, file string, line int) {
	if len(s[path]) > maxPlaces {
		return
	}
	if place := fmt.Sprintf("%s:%d", file, line); !slices.Contains(s[path], place) {
		s[path] = append(s[path], place)
	}
}

// find returns the lines of a setting as the loader names it, or else those of the nearest setting above it, or "".
func (s settingLines) find(setting string) string {
	path := "." + listIndex().ReplaceAllString(setting, "$1")
	for ; path != ""; path = path[:strings.LastIndexByte(path, '.')] {
		if places := s[path]; len(places) > 0 && len(places) <= maxPlaces {
			return strings.Join(places, ", ")
		}
	}
	return ""
}

// The loader's errors have no exported types, so only their text names the setting.
var (
	loaderPreamble = lazy.Regexp(`^(decoding failed due to the following error\(s\):\s*|validating .*?: )`)
	loaderSetting  = lazy.Regexp(`(?:^|\s)((?:services|volumes|networks|configs|secrets)(?:\.[\w-]+)+)`)
	decodedSetting = lazy.Regexp(`(?m)^'(\w+\[[^']*)' `) // as in 'services[web].mem_limit'
	listIndex      = lazy.Regexp(`\.\d+(\.|$)`)
)

// locatedError is an error of the loader whose message begins with a file and a line.
type locatedError struct {
	message string
	cause   error
}

func (e *locatedError) Error() string { return e.message }
func (e *locatedError) Unwrap() error { return e.cause }

// locate adds the file and the line to each setting that an error of the loader names, and advice to common errors.
func (s settingLines) locate(err error) error {
	text := loaderPreamble().ReplaceAllString(err.Error(), "")
	text = decodedSetting().ReplaceAllStringFunc(text, strings.NewReplacer("' ", ": ", "'", "", "[", ".", "]", "").Replace)

	lines, located := strings.Split(text, "\n"), false
	for i, line := range lines {
		match := loaderSetting().FindStringSubmatch(line)
		if match == nil {
			continue
		}
		if place := s.find(match[1]); place != "" {
			lines[i], located = place+": "+withAdvice(line), true
		}
	}

	if located {
		return &locatedError{message: strings.Join(lines, "\n"), cause: err}
	}
	if advised := withAdvice(err.Error()); advised != err.Error() {
		return errors.New(advised)
	}
	return err
}

// withAdvice says what to do about a message of the loader, if it is a common one.
func withAdvice(message string) string {
	if field, ok := strings.CutSuffix(message, " false schema"); ok {
		return field + " is not a setting of Compose; check its spelling and indentation"
	}
	if strings.Contains(message, ": invalid size: ") {
		return message + "; write a size such as 512m or 1g"
	}
	return message
}
