package linuxtest

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// Reload saves the ruleset of the calling thread's namespace and loads it in place of the original,
// as a boot does after `nft list ruleset > /etc/nftables.conf`. It fails unless the copy is listed
// like the original, apart from elements that packets have added since.
func Reload() error {
	saved, err := nft("", "list", "ruleset")
	if err != nil {
		return err
	}
	if saved == "" {
		return errors.New("there is no table to save")
	}
	if _, err := nft("flush ruleset\n"+saved, "-f", "-"); err != nil {
		return err
	}
	loaded, err := nft("", "list", "ruleset")
	if err != nil {
		return err
	}
	if before, after := lines(withoutRecorded(saved)), lines(withoutRecorded(loaded)); !slices.Equal(before, after) {
		return fmt.Errorf("nft saved\n%s\nand loaded\n%s", missing(before, after), missing(after, before))
	}
	if lost := missing(lines(saved), lines(loaded)); lost != "" {
		return fmt.Errorf("nft saved, but did not load\n%s", lost)
	}
	return nil
}

// recorded matches the elements of a set that packets fill. Any packet between two listings may add one.
var recorded = regexp.MustCompile(`\n\s*elements = \{[^}]* expires [^}]*\}`)

func withoutRecorded(listing string) string { return recorded.ReplaceAllString(listing, "") }

// expiry matches the time that an element has left, which differs between two listings.
var expiry = regexp.MustCompile(` expires \w+`)

// lines returns the sorted rules and elements of a listing. The elements of a set have no fixed order.
func lines(listing string) (list []string) {
	listing = expiry.ReplaceAllString(listing, "")
	for _, line := range strings.FieldsFunc(listing, func(r rune) bool { return strings.ContainsRune("\n{},", r) }) {
		list = append(list, strings.TrimSpace(line))
	}
	slices.Sort(list)
	return list
}

// missing returns the lines of a that b lacks.
func missing(a, b []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(a), func(line string) bool { return slices.Contains(b, line) }), "\n")
}

func nft(input string, args ...string) (string, error) {
	cmd := exec.Command("nft", args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("nft %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

// Reload replaces the machine's ruleset with a saved copy; see [Reload].
func (w *World) Reload() {
	w.T.Helper()
	Check(w.T, w.In(w.Machine, Reload))
}
