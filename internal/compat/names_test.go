package compat

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

// Generated interfaces gain a method with each new call of the API.
var generatedInterfaces = []string{"./api/v1/apiv1connect.StarlingClient.", "./api/v1/apiv1connect.StarlingHandler."}

var (
	retyped   = regexp.MustCompile(`: changed from (.*) to (.*)$`)
	qualifier = regexp.MustCompile(`starling\.dev/starling/[\w/]+\.`)
	// No program can name an internal package, so one may move. [exportsOf] lists the members of its types.
	internalPath = regexp.MustCompile(`starling\.dev/[\w/]+/internal/(\w+/)*`)
)

// sameBut reports whether a change only names the same types at other paths. apidiff reports that even if aliases remain.
func sameBut(path *regexp.Regexp, change string) bool {
	types := retyped.FindStringSubmatch(path.ReplaceAllString(change, ""))
	return types != nil && types[1] == types[2]
}

func TestBreakingChangesAreFound(t *testing.T) {
	module := func(lib, generated string) *apidiff.Module {
		return moduleOf(t, map[string]string{
			"lib/a.go":                 "package lib\n" + lib,
			"internal/x/a.go":          "package x\n" + lib,
			"api/v1/apiv1connect/a.go": "package apiv1connect\ntype StarlingClient interface{" + generated + "}",
		})
	}

	before := module("func Gone() {}; func Retyped(int) {}; type I interface{ A() }; type S struct{ A int }", "Old(); Kept()")
	after := module("func New() {}; func Retyped(uint) {}; type I interface{ A(); B() }; type S struct{ A, B int }", "Kept(); New()")
	want := []string{
		"./api/v1/apiv1connect.StarlingClient.Old: removed",
		"./lib.Gone: removed",
		"./lib.I.B: added",
		"./lib.Retyped: changed from func(int) to func(uint)",
	}
	if got := breaking(before, after); !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func breaking(before, after *apidiff.Module) (messages []string) {
	for _, change := range apidiff.ModuleChanges(before, after).Changes {
		generated := slices.ContainsFunc(generatedInterfaces, func(name string) bool { return strings.HasPrefix(change.Message, name) })
		newCall := generated && strings.HasSuffix(change.Message, ": added")
		if !change.Compatible && !newCall && !sameBut(internalPath, change.Message) {
			messages = append(messages, change.Message)
		}
	}
	slices.Sort(messages)
	return messages
}
