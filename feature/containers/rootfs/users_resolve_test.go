package rootfs

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/pkg/oci"
	"github.com/moby/sys/user"
	specs "github.com/opencontainers/runtime-spec/specs-go"

	"starling.dev/starling/kinds/host"
)

func TestUsersAreResolvedAsContainerdDoes(t *testing.T) {
	lists := map[string]string{
		"passwd": "root:x:0:0::/:/bin/sh\nweb:x:101:102::/:/bin/sh\ntwin:x:101:7::/:/bin/sh\n# a comment\nalone:x:5:6::/:/bin/sh\n",
		"group":  "root:x:0:root\nwheel:x:10:root,web\nweb:x:102:web\nvideo:x:44:web,twin\nalone:x:9:alone\n",
	}
	names := []string{"root", "0", "web", "101", "twin", "alone", "4242", "absent", "-1", "2147483648", "99999999999999999999"}
	groups := []string{"", ":", ":0", ":video", ":44", ":777", ":absent", ":-1", ":2147483648", ":video:web"}

	for _, files := range [][]string{{"passwd", "group"}, {"passwd"}, {"group"}, {}} {
		root := t.TempDir()
		if err := os.Mkdir(filepath.Join(root, "etc"), 0o755); err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			if err := os.WriteFile(filepath.Join(root, "etc", file), []byte(lists[file]), 0o644); err != nil {
				t.Fatal(err)
			}
		}

		for _, further := range [][]string{nil, {"video", "4000000000"}, {"3"}, {"absent"}} {
			compare(t, root, "", further)
			for _, name := range names {
				for _, group := range groups {
					compare(t, root, name+group, further)
				}
			}
		}
	}
}

func compare(t *testing.T, root, text string, further []string) {
	t.Helper()
	options := []oci.SpecOpts{oci.WithAdditionalGIDs("root")}
	if name, _, _ := strings.Cut(text, ":"); text != "" {
		options = []oci.SpecOpts{oci.WithUser(text), oci.WithAdditionalGIDs(name)}
	}
	spec := &oci.Spec{Root: &specs.Root{Path: root}, Linux: &specs.Linux{}, Process: &specs.Process{}}
	wantErr := oci.Compose(append(options, oci.WithAppendAdditionalGroups(further...))...)(t.Context(), nil, &containers.Container{}, spec)

	got, err := identityIn(root, text, host.Isolation{Groups: further})
	if (err != nil) != (wantErr != nil) || (err == nil && !reflect.DeepEqual(got, spec.Process.User)) {
		t.Errorf("%q with %v: got %+v, %v; containerd gives %+v, %v", text, further, got, err, spec.Process.User, wantErr)
	}
}

func TestAGivenGroupReplacesTheUsersOwnAsInDocker(t *testing.T) {
	a := accounts{users: []user.User{{Name: "web", Uid: 101, Gid: 102}}, groups: []user.Group{{Name: "video", Gid: 44, List: []string{"web"}}}}
	for text, want := range map[string][]uint32{"web": {102, 44, 7}, "101:102": {102, 7}} {
		if got, err := a.resolve(text, []string{"7"}, true); err != nil || !reflect.DeepEqual(got.AdditionalGids, want) {
			t.Errorf("%s has the groups %v, want %v: %v", text, got.AdditionalGids, want, err)
		}
	}
}
