package cli

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestAFlagThatWouldBeIgnoredIsRefused(t *testing.T) {
	for line, want := range map[string]string{
		"get --author bob":                 "records no author",
		"volume ls --author bob":           "records no author",
		"node ls --author bob":             "records no author",
		"apply -f - --as bob":              "write --author NAME",
		"volume discard db m1/1 --as look": "has no flag --as",
		"version --on production":          "calls no peer",
		"context ls --socket /nowhere":     "calls no peer",
		"leave --name m2":                  "has no flag --name",
		"doctor --yes":                     "--yes needs --fix",
		"plan --lose m2 --prune":           "--prune has no effect with --lose",
		"analyze --dot -o json":            "--output has no effect with --dot",
		"deploy --from-docker --name web":  "--name has no effect with --from-docker",
		"join --replace m2 --name m4":      "--name has no effect with --replace",
		"restore file --new spare":         "--new needs hosts",
		"restore file root@m1 --data /srv": "--data is for this machine",
		"restore file --cpu 2":             "has no flag --cpu",
		"volume recover db m1/1 --as=":     "--as is empty",
		"volume restore db --as=":          "--as is empty",
		"deploy --project=":                "--project is empty",
		"delete project/shop --on=":        "--on is empty",
		"rollback web --to=":               "--to is empty",
		"lab status --lab one/1 --name b":  "name two labs",
	} {
		t.Run(line, func(t *testing.T) { execute(t, "/nowhere", typed{args: strings.Fields(line)}).wantErr(t, 1, want) })
	}
}

func TestTheListsOfUnusedFlagsNameWhatExists(t *testing.T) {
	root := rootCommand(quiet(os.Getenv))
	for _, name := range slices.Concat(authorCommands, offlineCommands) {
		if cmd, _, err := root.Find(strings.Fields(name)); err != nil || nameOf(cmd) != name {
			t.Errorf("there is no command %q (%v)", name, err)
		}
	}

	for _, conflict := range flagConflicts {
		cmd, _, err := root.Find(strings.Fields(conflict.command))
		if err != nil {
			t.Fatal(err)
		}
		for _, flag := range append([]string{conflict.other}, conflict.unused...) {
			if cmd.Flag(flag) == nil {
				t.Errorf("`%s` has no flag --%s", conflict.command, flag)
			}
		}
	}
}
