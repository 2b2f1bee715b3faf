package local

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/cmd/peer/internal/terminal"
)

// typing returns a terminal at which a person has typed a line.
func typing(t *testing.T, line string) io.Reader {
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { keyboard.Close() })

	number, unnamed := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	locked := unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	_, untyped := keyboard.WriteString(line + "\n")
	if err := cmp.Or(unnamed, locked, err, untyped); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tty.Close() })
	return tty
}

func TestAPurgeNamesTheOnlyDataAndAsksAtATerminal(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "volumes/shop.db/1"), 0o700); err != nil {
		t.Fatal(err)
	}

	for name, tt := range map[string]struct {
		in             io.Reader
		agreed, erases bool
	}{
		"no":                  {in: typing(t, "no")},
		"yes":                 {in: typing(t, "yes"), erases: true},
		"--yes":               {in: typing(t, "no"), agreed: true, erases: true},
		"a script":            {in: strings.NewReader("yes\n")},
		"a script with --yes": {in: strings.NewReader(""), agreed: true, erases: true},
	} {
		var said strings.Builder
		p := purge{term: &terminal.Terminal{In: tt.in, Errs: &said}, agreed: tt.agreed}
		err := p.confirm(t.Context(), storedData(dir), "nothing was erased")
		if (err == nil) != tt.erases || !strings.Contains(said.String(), "shop/db") {
			t.Errorf("%s: got %v after %q; want it to name the volume, and to erase: %t", name, err, said.String(), tt.erases)
		}
	}
}
