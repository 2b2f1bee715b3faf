package registry

import (
	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// Apply changes fields by the operations of a change.
func Apply(fields api.Fields, ops []crdt.Op) {
	for _, op := range ops {
		switch op.Kind {
		case crdt.OpSet:
			fields[op.Path] = op.Value
		case crdt.OpUnset:
			delete(fields, op.Path)
		}
	}
}

// Ops returns the operations that make some edits.
func Ops(edits []api.FieldDiff) []crdt.Op {
	var ops []crdt.Op
	for _, e := range edits {
		if e.New == "" {
			ops = append(ops, crdt.Op{Kind: crdt.OpUnset, Path: e.Path})
		} else {
			ops = append(ops, crdt.Op{Kind: crdt.OpSet, Path: e.Path, Value: e.New})
		}
	}
	return ops
}
