package oci

import (
	"path/filepath"
	"testing"

	"starling.dev/starling/kinds/host"
)

// socketDirs names the directories of sockets, and creates nothing.
type socketDirs struct{}

func (socketDirs) Open(podID, role string) (string, error) {
	return filepath.Join("/sockets", podID, role), nil
}
func (socketDirs) Remove(string) error { return nil }

func TestOnlyAChangeOfAccessReplacesAContainer(t *testing.T) {
	specs := []host.ContainerSpec{{Name: "app", Image: "hello"}}
	before := specHash(host.PodSandbox{ID: "p1"}, specs[0])

	roles := map[string]string{} // by hash
	for _, role := range []string{"", "viewer", "operator"} {
		pod := host.PodSandbox{ID: "p1", Access: role}
		mounted, err := withAPISocket(socketDirs{}, pod, specs)
		if err != nil {
			t.Fatal(err)
		}
		roles[specHash(pod, mounted[0])] = role
	}
	if role, kept := roles[before]; len(roles) != 3 || !kept || role != "" {
		t.Errorf("the hash was %s, and the roles have %v", before, roles)
	}
}
