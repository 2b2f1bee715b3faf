package decide

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
)

type version struct {
	Machine string `json:"machine"`
	Number  int64  `json:"number"`
}

// Fields returns a ledger as the fields below a path.
func (l Ledger) Fields(path string) api.Fields {
	versions := []version{}
	for _, machine := range slices.Sorted(maps.Keys(l.Versions)) {
		versions = append(versions, version{machine, l.Versions[machine]})
	}
	f := api.Fields{path + ".versions": canonical(versions), path + ".entries": canonical(append([]Entry{}, l.Entries...))}
	if len(l.Waits) > 0 {
		f[path+".waits"] = canonical(l.Waits)
	}
	return f
}

func canonical(value any) string {
	raw, _ := json.Marshal(value) // Canonical refuses the result of a failure
	text, err := api.Canonical(string(raw))
	if err != nil {
		panic(fmt.Sprintf("a ledger is plain data: %v", err))
	}
	return text
}

// Read is the inverse of [Ledger.Fields]. It returns false for a ledger that is missing or damaged.
func Read(f api.Fields, path string) (l Ledger, ok bool) {
	var versions []version
	if json.Unmarshal([]byte(f[path+".versions"]), &versions) != nil || json.Unmarshal([]byte(f[path+".entries"]), &l.Entries) != nil {
		return Ledger{}, false
	}
	if slices.ContainsFunc(l.Entries, func(e Entry) bool { return max(e.Severity, e.Told) > finding.Critical }) {
		return Ledger{}, false
	}
	if f.Has(path+".waits") && json.Unmarshal([]byte(f[path+".waits"]), &l.Waits) != nil {
		return Ledger{}, false
	}

	l.Versions = map[string]int64{}
	for _, v := range versions {
		l.Versions[v.Machine] = v.Number
	}
	return l, true
}
