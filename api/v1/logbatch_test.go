package apiv1

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
)

func TestABatchKeepsEveryFieldOfItsLines(t *testing.T) {
	lines := []*LogLine{
		{TimeNs: 1, Stream: "stdout", Line: []byte("a\n\xff"), Machine: "m1", Pod: "web-0", Container: "app"},
		{TimeNs: 2, Stream: "notice", Machine: "m2", Resolves: true},
		{TimeNs: 3, Stream: "stdout", Line: []byte("b"), Machine: "m1", Pod: "web-0", Container: "app"},
	}
	got, err := PackLines(lines).Unpack()
	if err != nil || !slices.EqualFunc(got, lines, func(a, b *LogLine) bool { return proto.Equal(a, b) }) {
		t.Errorf("got %v, %v; want %v", got, err, lines)
	}

	if fields := lines[0].ProtoReflect().Descriptor().Fields().Len(); fields != 8 {
		t.Errorf("a line has %d fields; pack the new one, too", fields)
	}
}

func TestAMalformedBatchIsRefused(t *testing.T) {
	for name, damage := range map[string]func(*LogBatch){
		"no source":  func(b *LogBatch) { b.Sources = nil },
		"no index":   func(b *LogBatch) { b.SourceOf = nil },
		"no time":    func(b *LogBatch) { b.TimesNs = nil },
		"short text": func(b *LogBatch) { b.Lengths[0]++ },
	} {
		m := PackLines([]*LogLine{{Line: []byte("a")}})
		damage(m.Batch)
		if _, err := m.Unpack(); err == nil {
			t.Errorf("%s: the batch is accepted", name)
		}
	}
}
