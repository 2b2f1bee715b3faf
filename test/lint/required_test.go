package lint

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestProgramUsesTheRequiredLibraries(t *testing.T) {
	list := exec.Command("go", "list", "-deps", "-f", `{{if and .Module .Module.Main}}{{join .Imports "\n"}}{{end}}`, "./cmd/peer")
	list.Dir = root
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}

	// These are the direct imports of the program's own packages, so a library's dependency doesn't count.
	imports := strings.Fields(string(out))
	for _, library := range []string{
		"github.com/hashicorp/memberlist",
		"github.com/hashicorp/serf/coordinate",
		"github.com/dgraph-io/badger/v4",
		"github.com/containerd/containerd/v2/client",
		"github.com/vishvananda/netlink",
		"github.com/mdlayher/ndp",
		"golang.zx2c4.com/wireguard/wgctrl",
	} {
		if !slices.Contains(imports, library) {
			t.Errorf("the program does not use %s", library)
		}
	}
}
