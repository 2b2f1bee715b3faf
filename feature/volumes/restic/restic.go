package restic

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode"

	"golang.org/x/sys/unix"
)

// Password is the name of the secret's value that encrypts the repository.
const Password = "password"

// Repository is a restic repository.
type Repository struct {
	Name       string            // as for --repo
	Secret     map[string]string // the password and the credentials
	SecretName string            // for messages
	Cache      string            // a directory

	// wanted is the secret's password, if Secret has another one that opens the repository; see [Repository.Unlock].
	wanted string
}

// Snapshot is one backup.
type Snapshot struct {
	ID   string `json:"short_id"`
	Time time.Time
	Tags []string
}

// openTime and openRetries limit the first contact. restic itself retries for 15 minutes, even with a wrong key.
const (
	openTime    = 45 * time.Second
	openRetries = 3
)

// The reasons to end the first contact.
var (
	errNoAnswer     = fmt.Errorf("no answer within %s", openTime)
	errKeepsFailing = errors.New("requests keep failing")
)

// exitIncomplete is restic's exit code after it has saved a backup without some files.
const exitIncomplete = 3

// Open checks the credentials, and removes the locks of crashed runs. It may create the repository, and return [ErrWrongPassword].
// Only the text of restic's errors tells their causes apart.
func (r Repository) Open(ctx context.Context, create bool) error {
	if _, err := os.Stat(filepath.Dir(r.Name)); err != nil && filepath.IsAbs(r.Name) {
		return fmt.Errorf("%w; create or mount the directory for backups on each machine", err)
	}
	err := r.contact(ctx, "unlock")
	if err != nil && strings.Contains(err.Error(), "wrong password") {
		return fmt.Errorf("repository %s: %w", r.Name, ErrWrongPassword)
	}
	if err != nil && strings.Contains(err.Error(), "config or key") {
		return fmt.Errorf("%w; if it has no backup yet, its creation was interrupted, so delete it and let it be created again", err)
	}
	if err != nil && create && !errors.Is(err, errNoAnswer) && ctx.Err() == nil {
		// restic writes a key, and then the config. If it ends in between, that key spoils the next repository in this place.
		failed := r.contact(context.WithoutCancel(ctx), "init")
		if failed == nil || !strings.Contains(failed.Error(), "already") { // it never replaces a repository
			return failed
		}
	}
	return err
}

// contact runs a command that takes only a few requests. It doesn't wait for restic to use up its retries.
func (r Repository) contact(ctx context.Context, command string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, openTime, errNoAnswer)
	defer cancel()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)

	said := &messages{onRetry: func(retries int) {
		if retries >= openRetries {
			giveUp(errKeepsFailing)
		}
	}}

	return r.runWith(ctx, "", said, io.Discard, command)
}

// Snapshots lists the backups, oldest first.
func (r Repository) Snapshots(ctx context.Context) (list []Snapshot, err error) {
	out, err := r.run(ctx, "", "snapshots", "--json", "--no-lock")
	if err == nil {
		err = json.Unmarshal(out, &list)
	}
	slices.SortFunc(list, func(a, b Snapshot) int { return a.Time.Compare(b.Time) })
	return list, err
}

// Backup saves a directory under its base name, and returns the snapshot's ID. It reads only the files that have
// changed since the last backup of this path with the same source. With byTime, the caller promises that each of those
// has another size or time of modification. Without it, a file that was only copied counts as changed.
// The tag may be several, separated by commas. Files that vanish meanwhile are no failure; other unreadable ones are.
func (r Repository) Backup(ctx context.Context, dir, source, tag string, byTime bool) (string, error) {
	out, err := r.run(ctx, filepath.Dir(dir), "backup", "--json", "--quiet", fmt.Sprint("--ignore-inode=", byTime), "--host="+source, "--tag="+tag, filepath.Base(dir))
	var summary struct {
		ID string `json:"snapshot_id"`
	}
	out = bytes.TrimSpace(out)
	if err == nil {
		err = json.Unmarshal(out[bytes.LastIndexByte(out, '\n')+1:], &summary)
	}
	return summary.ID[:min(8, len(summary.ID))], err
}

// Forget deletes the backups with a tag, or with all of a comma-separated list, that are older than a day, and not among
// those to keep. Without any numbers, it keeps all.
func (r Repository) Forget(ctx context.Context, tag string, keep map[string]int64) error {
	if len(keep) == 0 {
		return nil
	}
	args := []string{"forget", "--prune", "--tag=" + tag, "--group-by=tags", "--keep-within=24h"}
	for period, n := range keep {
		args = append(args, fmt.Sprintf("--keep-%s=%d", period, n))
	}
	_, err := r.run(ctx, "", args...)
	return err
}

// Check verifies the structure of the repository, and a percentage of its data.
func (r Repository) Check(ctx context.Context, percent int) error {
	_, err := r.run(ctx, "", "check", fmt.Sprintf("--read-data-subset=%d%%", percent))
	return err
}

func (r Repository) run(ctx context.Context, dir string, args ...string) ([]byte, error) {
	var out bytes.Buffer
	if err := r.runWith(ctx, dir, &messages{dir: dir, began: time.Now()}, &out, args...); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// runWith runs restic. out receives its standard output, and said its standard error.
func (r Repository) runWith(ctx context.Context, dir string, said *messages, out io.Writer, args ...string) error {
	if strings.HasPrefix(r.Name, "s3:") && (r.Secret["AWS_ACCESS_KEY_ID"] == "" || r.Secret["AWS_SECRET_ACCESS_KEY"] == "") { // restic would use the machine's
		return fmt.Errorf("%s lacks AWS_ACCESS_KEY_ID or AWS_SECRET_ACCESS_KEY; set both with `peer secret set`", r.SecretName)
	}
	if r.Secret[Password] == "" {
		return fmt.Errorf("%s has no value %s", r.SecretName, Password)
	}
	options, files, err := r.ssh()
	for _, f := range files {
		defer f.Close()
	}
	if err = cmp.Or(err, os.MkdirAll(r.Cache, 0o700)); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "restic", slices.Concat([]string{"--repo=" + r.Name, "--cache-dir=" + r.Cache, "--cleanup-cache"}, options, args)...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "RESTIC_PASSWORD="+r.Secret[Password], "PWD="+dir)
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_DEFAULT_REGION"} {
		cmd.Env = append(cmd.Env, name+"="+r.Secret[name])
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGINT} // at this signal, it removes its lock
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGINT) }, 5*time.Second
	runtime.LockOSThread() // the signal comes when the thread ends
	defer runtime.UnlockOSThread()
	cmd.Stdout, cmd.Stderr = out, said
	err = cmd.Run()
	said.flush()
	if errors.Is(err, exec.ErrNotFound) {
		return errors.New("restic is not installed on this machine; install the package restic")
	}
	if err != nil {
		err = r.explain(ctx, err, said, args[0])
	}
	if err != nil {
		return fmt.Errorf("repository %s: %w", r.Name, err)
	}
	return nil
}

// explain returns the failure of a command in restic's own words, or nil if it is none.
func (r Repository) explain(ctx context.Context, err error, said *messages, command string) error {
	exit, exited := errors.AsType[*exec.ExitError](err)
	incomplete := exited && exit.ExitCode() == exitIncomplete && command == "backup"

	switch {
	case ctx.Err() != nil && said.retried != "":
		return fmt.Errorf("%w: %s", context.Cause(ctx), r.redact(said.retried))
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case incomplete && said.unreadable > 0:
		return fmt.Errorf("the backup was saved, but lacks files that can't be read (%d): %s", said.unreadable, r.redact(said.firstUnreadable))
	case incomplete && said.vanished > 0:
		return nil
	case exited:
		return errors.New(cmp.Or(r.redact(said.summary()), exit.Error()))
	}

	return err
}

// redact returns the beginning of a message on one line, without secrets.
func (r Repository) redact(text string) string {
	for value := range maps.Values(r.Secret) {
		if len(value) >= 8 { // shorter ones occur by chance, which would reveal them
			text = strings.ReplaceAll(text, value, "(secret)")
		}
	}
	text, _, _ = strings.Cut(strings.ReplaceAll(text, "Fatal: ", ""), "Is there a repository")
	return fmt.Sprintf("%.400s", strings.Join(strings.FieldsFunc(text, func(c rune) bool { return c == ' ' || !unicode.IsPrint(c) }), " "))
}

// ssh returns the options for a repository behind SFTP, and the files that they name.
func (r Repository) ssh() (options []string, files []*os.File, err error) {
	u, err := url.Parse(r.Name)
	if err != nil || u.Scheme != "sftp" {
		return nil, nil, nil
	}
	command := "ssh -F none -o BatchMode=yes -o IdentitiesOnly=yes -o StrictHostKeyChecking=yes -o UpdateHostKeys=no -o ServerAliveInterval=30"
	for option, name := range map[string]string{"IdentityFile": "ssh-key", "UserKnownHostsFile": "known-hosts"} {
		if r.Secret[name] == "" {
			return nil, files, fmt.Errorf("SFTP needs the values ssh-key and known-hosts in %s", r.SecretName)
		}
		f, err := memoryFile(name, r.Secret[name]+"\n")
		if err != nil {
			return nil, files, err
		}
		files = append(files, f)
		command += fmt.Sprintf(" -o %s=%s", option, pathOf(f))
	}
	return []string{"-o", fmt.Sprintf("sftp.command=%s -p %s -l %s -s -- %s sftp", command, cmp.Or(u.Port(), "22"), u.User.Username(), u.Hostname())}, files, nil
}

// memoryFile returns a private file that is on no disk. Other programs read it at [pathOf].
func memoryFile(name, content string) (*os.File, error) {
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), name)
	_, err = f.WriteString(content)
	if err = cmp.Or(err, f.Chmod(0o600)); err != nil {
		f.Close()
		return nil, fmt.Errorf("pass %s to restic: %w", name, err)
	}
	return f, nil
}

func pathOf(f *os.File) string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), f.Fd()) }
