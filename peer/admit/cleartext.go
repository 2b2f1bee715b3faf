package admit

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer"
)

// CheckPasswords refuses a spec that would bring a password into the history. It admits one that its namespace shows already, so that
// existing objects can be applied again, and loops can pass it on.
func CheckPasswords(c *peer.Core, edits []peer.Edit) *api.Error {
	var faults []string
	for _, e := range edits {
		if table := kinds.Catalog().Table(e.Key.Kind); !table.HasContainers && table.Children == "" {
			continue
		}
		for _, v := range pod.ObviousPasswords(e.Fields) {
			if !isShown(c, e.Key.Namespace, v.Value) {
				faults = append(faults, instead(e.Key, v))
			}
		}
	}

	if len(faults) == 0 {
		return nil
	}
	return api.Errorf(api.Invalid, "%s", strings.Join(faults, "\n")) // for SpecInvalid, a command would quote the password
}

// instead returns the refusal of a variable, with the lines to write.
func instead(key api.Key, v pod.Password) string {
	return fmt.Sprintf("%s: %s has a password, which the history would show to every viewer; store the value with\n"+
		"  peer secret set %s/%s %[2]s\nand write in the env of container %[5]s:\n  %[2]s: \"${secret/%[4]s:%[2]s}\"",
		key, v.Name, key.Namespace, key.Name, v.Container)
}

// isShown reports whether a field of an object in a namespace has a value.
func isShown(c *peer.Core, namespace, value string) bool {
	cluster, encoded := c.Cluster(nil), api.Str(value)
	for _, key := range c.Existing() {
		if key.Namespace != namespace {
			continue
		}
		o, exists := cluster.Object(key)
		if !exists {
			continue
		}
		for _, have := range o.Fields {
			if have == encoded {
				return true
			}
		}
	}
	return false
}
