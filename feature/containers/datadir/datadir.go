package datadir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/host"
)

// Dir is a directory on a tmpfs that only root can enter. It implements host.Data.
type Dir string

// Of returns the directory of the peer with a containerd namespace.
func Of(namespace string) Dir { return Dir(Memory() + "/" + namespace + "-data") }

// Memory returns the directory of a tmpfs.
func Memory() string {
	if inMemory("/run") {
		return "/run"
	}
	return "/dev/shm"
}

func inMemory(path string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(path, &fs) == nil && fs.Type == unix.TMPFS_MAGIC
}

// private reports whether the directory exists and is ours alone. Every user can create files in /dev/shm.
func (d Dir) private() bool {
	var s unix.Stat_t
	return unix.Lstat(string(d), &s) == nil && s.Mode == unix.S_IFDIR|0o700 && int(s.Uid) == os.Geteuid()
}

// create creates the directory, unless it exists.
func (d Dir) create() error {
	_ = os.Mkdir(string(d), 0o700)
	if !d.private() || !inMemory(string(d)) {
		return fmt.Errorf("%s must be a directory on a tmpfs that only root can enter; remove it", d)
	}
	return nil
}

// pipes is the name of the directory for pipes. No pod has this ID.
const pipes = ".pipes"

// Pipes returns a place for the pipes of commands that run in containers. It works while the machine's disk is full.
func (d Dir) Pipes() (string, error) { return filepath.Join(string(d), pipes), d.create() }

// names is the name of the socket for standby name servers. No pod has this ID.
const names = ".names"

// NamesSocket returns the path at which the keepers of logs reach the peer's name server.
func (d Dir) NamesSocket() (string, error) {
	if err := d.create(); err != nil {
		return "", err
	}
	return filepath.Join(string(d), names), nil
}

func (d Dir) path(id host.DataID) string {
	return filepath.Join(string(d), id.PodID, filepath.Base(id.Container+"."+id.Version))
}

// MountDir implements host.Data.
func (d Dir) MountDir(id host.DataID, mount string) string {
	return filepath.Join(d.path(id), filepath.Base(mount+".d"))
}

// EnvFile implements host.Data.
func (d Dir) EnvFile(id host.DataID) string { return filepath.Join(d.path(id), "env") }

// Write implements host.Data.
func (d Dir) Write(id host.DataID, c host.Content) error {
	if err := d.create(); err != nil {
		return err
	}
	env, err := json.Marshal(c.Env)
	temp := filepath.Join(d.path(id), "new")
	readable := host.Attributes{Mode: 0o644, UID: os.Geteuid(), GID: os.Getegid()}
	err = cmp.Or(err, os.MkdirAll(d.path(id), 0o700), replace(d.EnvFile(id), temp, string(env), readable))
	if len(c.Words) > 0 {
		words, _ := json.Marshal(c.Words) // strings marshal
		err = cmp.Or(err, replace(wordsFile(d.EnvFile(id)), temp, string(words), readable))
	}
	for mount, files := range c.Mounts {
		err = cmp.Or(err, d.write(d.MountDir(id, mount), temp, newMountFiles(files, c.Executable[mount], c.Attributes[mount]), "."))
	}
	return err
}

// Prune implements host.Data.
func (d Dir) Prune(podID string, keep []host.DataID) error {
	dir := filepath.Join(string(d), podID)
	defer unix.Rmdir(dir) // if it is empty
	return d.removeOthers(dir, func(name string) bool {
		return slices.ContainsFunc(keep, func(id host.DataID) bool { return filepath.Base(d.path(id)) == name })
	})
}

// Sweep removes the data of all other pods.
func (d Dir) Sweep(keep func(podID string) bool) error {
	return d.removeOthers(string(d), func(name string) bool { return name == pipes || name == names || keep(name) })
}

// Remove removes the directory.
func (d Dir) Remove() error { return os.RemoveAll(string(d)) }

func (d Dir) removeOthers(dir string, keep func(name string) bool) (err error) {
	if !d.private() {
		return nil
	}
	entries, _ := os.ReadDir(dir) // it may not exist
	for _, e := range entries {
		if !keep(e.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return err
}
