//go:build system

package main

import (
	"fmt"
	"regexp"
	"strings"
)

// madeWith is the major version of clang that compiled the committed object, that of Debian 12. Other versions
// may choose other instructions.
const madeWith = "14"

var clangVersion = regexp.MustCompile(`clang version (\d+)\.`)

// clang returns the major version of the installed clang.
func clang(dir string) (string, error) {
	out, err := output(dir, "clang", "--version")
	if err != nil {
		return "", fmt.Errorf("find clang: %w", err)
	}
	m := clangVersion.FindStringSubmatch(out)
	if m == nil {
		return "", fmt.Errorf("clang --version says %q", strings.TrimSpace(out))
	}
	return m[1], nil
}
