package remote

import (
	"fmt"
	"strings"
	"testing"
)

func TestAHostGetsTheProgramForItsProcessor(t *testing.T) {
	released := Installer{Programs: map[string][]byte{"amd64": []byte("amd"), "arm64": []byte("arm")}}
	for _, c := range []struct {
		in                  Installer
		machine, goos, want string
	}{
		{released, "x86_64", "darwin", "amd <nil>"},
		{released, "aarch64", "linux", "arm <nil>"},
		{released, "riscv64", "windows", "the releases are for others"},
		{Installer{}, "aarch64", "darwin", "this one is for darwin; name a release for it with --release starling_VERSION_linux_arm64.tar.gz"},
		{Installer{}, "s390x", "linux", "m1 is an s390x machine, but this program is for"},
	} {
		program, err := c.in.programFor("m1", c.machine, c.goos)
		if got := fmt.Sprintf("%s %v", program, err); !strings.Contains(got, c.want) {
			t.Errorf("%s from %s: got %q, want %q", c.machine, c.goos, got, c.want)
		}
	}
}
