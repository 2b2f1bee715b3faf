//go:build system

package mirror

import (
	"cmp"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTrustedAttributesAreKept(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("trusted attributes need root")
	}
	from, to := t.TempDir(), &Target{Dir: t.TempDir()}
	names := []string{"/file", "/link", "/dir"}
	err := cmp.Or(os.WriteFile(from+"/file", nil, 0o600), os.Symlink("file", from+"/link"), os.Mkdir(from+"/dir", 0o700))
	for _, name := range names {
		err = cmp.Or(err, unix.Lsetxattr(from+name, "trusted.gfid", []byte(name), 0))
	}
	if err != nil {
		t.Fatal(err)
	}

	if _, err := round(from, to, "", whole); err != nil {
		t.Fatal(err)
	}

	for _, name := range names {
		value := make([]byte, len(name))
		if _, err := unix.Lgetxattr(to.Dir+name, "trusted.gfid", value); string(value) != name {
			t.Errorf("%s has %q: %v", name, value, err)
		}
	}
}
