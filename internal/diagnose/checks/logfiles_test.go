package checks

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestLogFilesAreNamedAndTheirErrorsQuoted(t *testing.T) {
	const failure = "ERROR no table orders for hunter22\n"
	named := []string{"notice: pod/web-0: container app writes the log file \"/app.log\", which `peer logs` does not show. " +
		"To keep and ship those lines, make the program write them to /dev/stdout."}
	quoted := []string{`notice: pod/web-0: container app has an error near the end of its log file "/app.log": ` +
		"\"ERROR no table orders for ***\"; other lines follow it, so it may be over. " +
		"Read that file with `peer exec` or `peer cp`, since `peer logs` does not show it."}

	for name, c := range map[string]struct {
		file, text string
		age        time.Duration
		output     []string
		want       []string
	}{
		"an error":           {file: "app.log", text: failure + "INFO done\n", want: quoted},
		"an old error":       {file: "app.log", text: failure, age: 2 * linger},
		"no error":           {file: "app.log", text: "INFO done\n", want: named},
		"a credential":       {file: "app.log", text: "ERROR bad token abc\n", want: named},
		"an unfinished line": {file: "app.log", text: "INFO done\nERROR hunter2", want: named},
		"a cut line":         {file: "app.log", text: strings.Repeat("ERROR ", tailBytes) + "\nINFO done\n", want: named},
		"output too":         {file: "app.log", text: "INFO done\n", output: []string{"INFO done"}},
		"another file":       {file: "notes.txt", text: failure},
		"a database's data":  {file: "000003.log", text: failure},
		"binary data":        {file: "wal.log", text: "\x00" + failure},
	} {
		t.Run(name, func(t *testing.T) {
			k, layer := newTalker(time.Hour), t.TempDir()
			k.LayerDir = func() string { return layer }
			k.says(1, c.output...)

			file := filepath.Join(layer, c.file)
			if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := os.Chtimes(file, k.now, k.now.Add(-c.age)); err != nil {
				t.Fatal(err)
			}
			reads(t, k.check.LogFiles([]Container{k.Container}), c.want...)
		})
	}
}

func TestLogFileThatWasReplacedIsNotRead(t *testing.T) {
	layer := t.TempDir()
	root, err := os.OpenRoot(layer)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()

	outside := filepath.Join(t.TempDir(), "private")
	for _, err := range []error{
		os.WriteFile(outside, []byte("ERROR private\n"), 0o600), root.Symlink(outside, "link.log"), unix.Mkfifo(layer+"/pipe.log", 0o600),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"link.log", "pipe.log"} {
		if lines := tailOf(root, name); lines != nil {
			t.Errorf("%s: got %q", name, lines)
		}
	}
}
