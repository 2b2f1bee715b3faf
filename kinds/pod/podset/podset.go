package podset

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/lifecycle"
)

var table = pod.Kind().Table

func inherited(path string, except []string) bool {
	except = append(except, api.ParentPath, pod.FieldOneOff, pod.FieldOneOffPins, update.Images)
	return api.Below(path, "spec") && !slices.ContainsFunc(except, func(e string) bool {
		return path == e || api.Below(path, e)
	})
}

// Fields returns the fields of a pod's spec, except those at or below some paths. Their defaults are filled in for the pods,
// not for the parent.
func Fields(except ...string) (fields []api.Field) {
	for _, f := range table.Fields {
		if f.Default != "" {
			f.Default, f.Computed = "", strings.Trim(f.Default, `"`)
		}
		if inherited(f.Path, except) {
			fields = append(fields, f)
		}
	}
	return fields
}

// Groups returns the groups of [Fields].
func Groups(except ...string) []api.Group {
	return slices.DeleteFunc(slices.Clone(table.Groups), func(g api.Group) bool { return !inherited(g.Path, except) })
}

// Own lists the fields of a parent that its pods don't get.
type Own []api.Field

// Covers reports whether the field at a path is part of the spec of the pods.
func (own Own) Covers(path string) bool {
	return api.Below(path, "spec") && !slices.ContainsFunc(own, func(f api.Field) bool { return f.Path == path })
}

// Spec returns the fields that make up the spec of the pods.
func (own Own) Spec(f api.Fields) api.Fields {
	spec := api.Fields{}
	for path, v := range f {
		if own.Covers(path) {
			spec[path] = v
		}
	}
	return spec
}

var catalog = api.NewCatalog(nil, table)

// Hash identifies a pod's spec. It includes the defaults, so that writing out a default changes nothing. It leaves out the
// digests that a parent has locked.
func Hash(spec api.Fields) string {
	effective := catalog.Effective(table.Name, spec)
	text := make([]byte, 0, 2048)
	for _, path := range effective.Paths() {
		value := effective[path]
		if isRefresh(path) {
			refresh, _ := digests.CutLock(effective.String(path))
			if refresh == "" {
				continue
			}
			value = api.Str(refresh)
		}
		if inherited(path, nil) || path == pod.FieldPins {
			text = append(strconv.AppendQuote(text, path), '=')
			text = append(append(text, value...), '\n')
		}
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:6])
}

func isRefresh(path string) bool {
	return strings.HasSuffix(path, ".refresh") && api.Below(path, "spec.containers") && strings.Count(path, ".") == 3
}

// Key returns the key of a pod. It derives from the parent's identity, so that every peer chooses the same one.
func Key(parent api.Key, id, suffix string) api.Key {
	if len(suffix) > 32 {
		suffix = fmt.Sprintf("%.23s-%.4x", suffix, sha256.Sum256([]byte(suffix)))
	}
	room := 63 - len("-012345-") - max(len(suffix), len("9999"))
	name := strings.TrimRight(parent.Name[:min(len(parent.Name), room)], "-")
	return api.Key{Kind: table.Name, Namespace: parent.Namespace, Name: name + "-" + id[:6] + "-" + suffix}
}

// MayOwn reports whether [Key] gives a pod's name to a parent, with any suffix.
func MayOwn(parent api.Key, id, pod string) bool {
	_, suffix, found := strings.Cut(pod, "-"+id[:6]+"-")
	return found && Key(parent, id, suffix).Name == pod
}

// Isolated reports whether at least half of the voters are silent. The others may decide without this machine then.
func Isolated(c lifecycle.Cluster) bool {
	alive, silent := 0, 0
	for _, o := range c.Objects("Machine") {
		if m := c.Member(o.Key.Name); m.Voter && m.Alive {
			alive++
		} else if m.Voter {
			silent++
		}
	}
	return silent >= max(alive, 1)
}
