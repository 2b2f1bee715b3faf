package specs

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"starling.dev/starling/cmd/peer/internal/terminal"
)

// gitCommit returns the commit of the repository that has a file or a directory, with -dirty if tracked files have changed. It returns ""
// if there is none, or git can't tell.
func gitCommit(ctx context.Context, file string) string {
	dir, err := filepath.Abs(file)
	if err != nil || file == terminal.StdinName {
		return ""
	}
	for !exists(filepath.Join(dir, ".git")) {
		if dir == filepath.Dir(dir) {
			return ""
		}
		dir = filepath.Dir(dir)
	}

	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	git := func(args ...string) (string, error) {
		// Without a lock, git writes nothing. It might otherwise leave files of root behind.
		out, err := exec.CommandContext(ctx, "git", append([]string{"--no-optional-locks", "-C", dir}, args...)...).Output()
		return strings.TrimSpace(string(out)), err
	}

	commit, err := git("rev-parse", "--short=12", "HEAD")
	if err != nil {
		return ""
	}
	if changed, err := git("status", "--porcelain", "--untracked-files=no"); err != nil || changed != "" {
		return commit + "-dirty"
	}
	return commit
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
