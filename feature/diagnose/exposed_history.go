package diagnose

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// maxSearched is the size of the largest file that is searched.
const maxSearched = 64 << 10

// ExposureFinder searches the history.
type ExposureFinder struct {
	Read sources.Read
	// Value returns the value of a secret's reference, if this machine has it.
	Value func(key api.Key, ref string) (string, bool)
}

// Findings returns a finding for each object whose history shows a credential that is still in use.
func (f ExposureFinder) Findings(ctx context.Context) (list []finding.Finding, err error) {
	var keys []api.Key
	var incarnations [][]*crdt.Object // by the index of the key
	err = f.Read.InSlices(ctx, sources.LongRead{
		Begin: func(c *peer.Core) int {
			keys, incarnations = c.Keys(), nil
			return len(keys)
		},
		Step: func(c *peer.Core, i int) { incarnations = append(incarnations, c.Incarnations(keys[i])) },
	})
	if err != nil {
		return nil, err
	}

	all := map[string]namespace{}
	for i, key := range keys {
		if err := ctx.Err(); err != nil {
			return nil, err
		}

		n := all[key.Namespace]
		for _, o := range incarnations[i] {
			f.add(&n, key, o)
		}
		all[key.Namespace] = n
	}

	for _, name := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[name].findings()...)
	}
	return list, nil
}

// add adds the texts of one incarnation. It skips a pod that repeats its parent's spec.
func (f ExposureFinder) add(n *namespace, key api.Key, o *crdt.Object) {
	now := api.Fields(o.Values())
	if now.Has("spec.parent.object") {
		return
	}
	if o.Deleted() {
		now = nil
	}

	if secret.Is(key) {
		for name, ref := range now.Map(secret.Values) {
			value, _ := f.Value(key, ref)
			n.current = append(n.current, filesIn(key, name, value, secret.IsVariables(key))...)
		}
		return
	}

	n.mounted = append(n.mounted, pod.Sources(key.Namespace, now)...)
	if isInventory(key) {
		for line := range strings.FieldsSeq(now.String(config.InventoryObjects)) {
			if name, isConfig := strings.CutPrefix(line, key.Kind+"/"); isConfig {
				n.converted = append(n.converted, config.Key(key.Namespace, name))
			}
		}
	}

	n.current = append(n.current, textsOf(key, now)...)
	for _, rev := range o.Revs() {
		written := api.Fields{}
		for _, op := range rev.Ops {
			if op.Value != "" {
				written[op.Path] = op.Value
			}
		}
		n.history = append(n.history, textsOf(key, written)...)
	}
}

func isInventory(key api.Key) bool { return key == config.Key(key.Namespace, config.Inventory) }

// textsOf returns the variables, commands, headers and files in some fields of an object.
func textsOf(key api.Key, f api.Fields) (list []text) {
	if isInventory(key) {
		var variables map[string]string
		_ = json.Unmarshal([]byte(f.String(config.InventoryVariables)), &variables) // a change may leave them as they are
		for name, value := range variables {
			list = append(list, newText(key, name, value, true))
		}
		return list
	}

	for name, value := range config.Entries(f) {
		list = append(list, filesIn(key, name, value, false)...)
	}

	for _, container := range f.Keys("spec.containers") {
		at := api.Child("spec.containers", container)
		for name, value := range f.Map(at + ".env") {
			list = append(list, newText(key, name, value, true))
		}
		for path, raw := range f {
			if api.Below(path, at) && strings.HasPrefix(raw, `["`) { // commands, also those of probes and hooks
				list = append(list, newText(key, path, strings.Join(f.Strings(path), " "), false))
			}
		}
	}

	for path := range f {
		if _, name, isHeader := strings.Cut(path, ".headers.request."); isHeader {
			list = append(list, newText(key, name, f.String(path), false))
		}
	}
	return list
}

// filesIn returns the files of a value that is an archive, or else the value. It leaves out large ones.
func filesIn(key api.Key, name, value string, isVariable bool) (list []text) {
	files, _, err := config.Unpack(map[string]string{name: value})
	isArchive := err == nil
	if !isArchive {
		files = map[string]string{name: value}
	}

	for name, content := range files {
		if len(content) <= maxSearched {
			list = append(list, newText(key, name, content, isVariable && !isArchive))
		}
	}
	return list
}
