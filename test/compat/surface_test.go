package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle/finding"
)

// frozenReleases returns the commits that scripts/freeze has recorded.
func frozenReleases(t *testing.T) (commits []string) {
	t.Helper()
	files, err := filepath.Glob("testdata/*/fields.txt")
	for _, file := range files {
		commits = append(commits, filepath.Base(filepath.Dir(file)))
	}
	if !slices.Contains(commits, Latest) {
		t.Fatalf("release %s is not among the frozen ones, %q (%v)", Latest, commits, err)
	}
	return commits
}

func TestAddingPassesAndRemovingFails(t *testing.T) {
	got := missing("a\nb 1\nc\n", []string{"a", "b 2", "d"})
	if !slices.Equal(got, []string{"b 1", "c"}) {
		t.Errorf("missing: %q", got)
	}
}

func TestErrorCodesStay(t *testing.T) {
	var facts []string
	for _, code := range api.Codes() {
		facts = append(facts, code.Name)
	}
	Hold(t, "testdata", "errors.txt", facts)
}

func TestFindingCodesStay(t *testing.T) {
	docs := finding.General()
	for _, kind := range kinds.All() {
		docs = append(docs, kind.Explainer.Codes...)
	}

	var facts []string
	for _, doc := range docs {
		facts = append(facts, doc.Code)
	}
	Hold(t, "testdata", "findings.txt", facts)
}

func TestFieldsAndDefaultsStay(t *testing.T) {
	var facts []string
	for _, kind := range kinds.Catalog().Kinds() {
		for _, fact := range kindFacts(kind) {
			facts = append(facts, kind.Name+" "+fact)
		}
	}
	Hold(t, "testdata", "fields.txt", facts)
}

func kindFacts(kind api.Table) []string {
	facts := []string{fmt.Sprintf("plural=%s namespaced=%t", kind.Plural, kind.Namespaced)}
	for _, alias := range kind.Aliases {
		facts = append(facts, "alias "+alias)
	}

	// A new required field breaks old specs. So one fact lists all that a spec, or an entry of a map, requires.
	required := map[string][]string{}
	for _, f := range kind.Fields {
		facts = append(facts, fmt.Sprintf("field %s (%s) default=%s", f.Path, f.Type, f.Default))
		for _, value := range f.Enum {
			facts = append(facts, fmt.Sprintf("field %s accepts %s", f.Path, value))
		}
		if f.Owner != api.People {
			continue
		}

		entry := f.Path[:strings.LastIndex(f.Path, "*")+1]
		paths := required[entry]
		if f.Required {
			paths = append(paths, f.Path)
		}
		required[entry] = paths
	}

	for entry, paths := range required {
		slices.Sort(paths)
		facts = append(facts, fmt.Sprintf("entry %q requires %v", entry, paths))
	}
	return facts
}

// The facts of fields include their keys in the output of -o json.
func TestWireAPIStays(t *testing.T) {
	file := apiv1.File_starling_proto
	facts := slices.Concat(messageFacts(file.Messages()), enumFacts(file.Enums()))

	for i := range file.Services().Len() {
		methods := file.Services().Get(i).Methods()
		for j := range methods.Len() {
			m := methods.Get(j)
			facts = append(facts, fmt.Sprintf("call %s takes %s (stream=%t) returns %s (stream=%t)",
				m.FullName(), m.Input().Name(), m.IsStreamingClient(), m.Output().Name(), m.IsStreamingServer()))
		}
	}
	Hold(t, "testdata", "proto.txt", facts)
}

func messageFacts(messages protoreflect.MessageDescriptors) (facts []string) {
	for i := range messages.Len() {
		message := messages.Get(i)
		facts = append(facts, "message "+string(message.FullName()))
		facts = slices.Concat(facts, messageFacts(message.Messages()), enumFacts(message.Enums()))

		for j := range message.Fields().Len() {
			f := message.Fields().Get(j)
			facts = append(facts, fmt.Sprintf("field %s = %d %s %s json=%s", f.FullName(), f.Number(), f.Cardinality(), typeOf(f), f.JSONName()))
		}
	}
	return facts
}

func typeOf(f protoreflect.FieldDescriptor) string {
	switch {
	case f.Message() != nil:
		return string(f.Message().Name())
	case f.Enum() != nil:
		return string(f.Enum().Name())
	}
	return f.Kind().String()
}

func enumFacts(enums protoreflect.EnumDescriptors) (facts []string) {
	for i := range enums.Len() {
		values := enums.Get(i).Values()
		for j := range values.Len() {
			facts = append(facts, fmt.Sprintf("enum %s %s = %d", enums.Get(i).FullName(), values.Get(j).Name(), values.Get(j).Number()))
		}
	}
	return facts
}

// The peers of a release refuse a result with an output that their tables lack, unless it is below status.loops and
// the name of its loop. A cluster of two releases would then disagree about the result.
func TestReleasedPeersAcceptNewOutputs(t *testing.T) {
	for _, release := range frozenReleases(t) {
		t.Run(release, func(t *testing.T) { checkNewOutputs(t, release) })
	}
}

func checkNewOutputs(t *testing.T, release string) {
	released, err := os.ReadFile("testdata/" + release + "/fields.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range kinds.Catalog().Kinds() {
		if !strings.Contains(string(released), kind.Name+" plural=") {
			continue // its level hides it from them
		}
		for _, f := range kind.Fields {
			known := strings.Contains(string(released), kind.Name+" field "+f.Path+" (")
			if f.Owner != api.People && !known && !api.Below(f.Path, api.LoopStatus(f.Owner)) {
				t.Errorf("%s of %s is new; move it below %s", f.Path, kind.Name, api.LoopStatus(f.Owner))
			}
		}
	}
}
