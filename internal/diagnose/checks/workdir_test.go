package checks

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestAMissingRelativePathNamesTheWorkDir(t *testing.T) {
	for line, want := range map[string]bool{
		"ModuleNotFoundError: No module named 'app'":                      true,
		"ModuleNotFoundError: No module named 'yaml'":                     false,
		"Error: Cannot find module '/srv/main.js'":                        true,
		"Error: Cannot find module 'express'":                             false,
		"Error: Cannot find module './routes'":                            false,
		"cat: /data/my file.txt: No such file or directory":               false,
		"cat: file.txt: No such file or directory":                        true,
		"/bin/sh: ./run.sh: not found":                                    true,
		"/bin/sh: curl: not found":                                        false,
		"ERROR open conf/a.yaml: no such file or directory":               true,
		"ERROR open /etc/a.yaml: no such file or directory":               false,
		"OSError: [Errno 2] No such file or directory: 'a.txt'":           true,
		"OSError: [Errno 2] No such file or directory: 'git'":             false,
		"a.so: cannot open shared object file: No such file or directory": false,
	} {
		for _, dir := range []string{"/srv", ""} {
			k := newTalker(time.Hour)
			k.WorkDir, k.Setup.CommandLine = dir, "run app:app main.js"
			for _, got := range []string{fmt.Sprint(Crash(k.Container, []string{line})), fmt.Sprint(k.says(3, line))} {
				if strings.Contains(got, "spec.containers.app.workdir") != (want && dir != "") {
					t.Errorf("%s, in %q: got %s", line, dir, got)
				}
			}
		}
	}
}
