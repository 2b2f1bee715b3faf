package device

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// FieldCDI lists the names of a machine's CDI devices in its status.
const FieldCDI = "status.loops.inventory.cdi"

const (
	// All is the name for all devices of a kind.
	All = "all"
	// NvidiaGPU is the kind that a request without a vendor prefers, since images that ask for any GPU mostly expect it.
	NvidiaGPU = "nvidia.com/gpu"
)

// request asks for CDI devices, either by name or by count.
type request struct {
	kind  string // its vendor is optional
	name  string
	count int
}

var requestForm = lazy.Regexp(`^((?:[A-Za-z][\w.-]*/)?[A-Za-z][\w.-]*)(?:=([A-Za-z0-9][\w.:-]*)|:([1-9][0-9]{0,3}))$`)

func parse(text string) (request, error) {
	m := requestForm().FindStringSubmatch(text)
	if m == nil {
		return request{}, fmt.Errorf("%q names no CDI device; write nvidia.com/gpu=0 for that one, nvidia.com/gpu:2 for two, or gpu=all", text)
	}
	count, _ := strconv.Atoi(m[3]) // 0 beside a name
	return request{m[1], m[2], count}, nil
}

// Check returns an error unless a request has the form KIND=NAME or KIND:COUNT.
func Check(text string) error {
	_, err := parse(text)
	return err
}

// Resolve returns the devices that satisfy some requests, sorted. have lists the CDI devices of a machine. The error says what is
// missing, in words that can follow the machine's name.
func Resolve(requests, have []string) (chosen []string, err error) {
	names := map[string][]string{} // by kind
	for _, full := range have {
		kind, name, _ := strings.Cut(full, "=")
		names[kind] = append(names[kind], name)
	}

	for _, text := range requests {
		r, err := parse(text)
		if err != nil {
			return nil, err
		}
		found, err := r.resolve(names)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, found...)
	}
	slices.Sort(chosen)
	return slices.Compact(chosen), nil
}

// resolve returns the full names of the devices of the first kind that satisfies the request.
func (r request) resolve(names map[string][]string) (found []string, err error) {
	most := 0
	for _, kind := range append([]string{NvidiaGPU}, slices.Sorted(maps.Keys(names))...) {
		if kind != r.kind && !strings.HasSuffix(kind, "/"+r.kind) {
			continue
		}

		for _, name := range r.choose(names[kind]) {
			found = append(found, kind+"="+name)
		}
		if len(found) > 0 {
			return found, nil
		}
		most = max(most, len(distinct(names[kind])))
	}

	switch {
	case most == 0:
		return nil, fmt.Errorf("has no CDI device of the kind %s", r.kind)
	case r.count > 0:
		return nil, fmt.Errorf("has only %d of %d devices of the kind %s", most, r.count, r.kind)
	}
	return nil, fmt.Errorf("has no device %s=%s, only others of that kind", r.kind, r.name)
}

// choose returns the names of one kind that satisfy the request, or nil.
func (r request) choose(names []string) []string {
	switch units := distinct(names); {
	case r.count == 0 && slices.Contains(names, r.name):
		return []string{r.name}
	case r.name == All:
		return units
	case r.count > 0 && r.count <= len(units):
		return units[:r.count]
	}
	return nil
}

// distinct returns one name for each device of a kind, in order. Vendors list a GPU under its number, under its UUID, and in "all".
func distinct(names []string) []string {
	units := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return strings.Trim(name, "0123456789") != "" })
	if len(units) == 0 {
		units = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == All && len(names) > 1 })
	}
	slices.SortFunc(units, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
	return units
}
