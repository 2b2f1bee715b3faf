package home

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/fsync"
)

// ErrCloned is in the error of a peer that has stopped because another computer has its machine's key. Starting it again won't help.
var ErrCloned = errors.New("this computer is a clone")

// cloneMark is the file that marks the data directory of a clone. It holds the address of the other computer.
// Without it, the clone would take the machine's place whenever the other one restarts.
const cloneMark = "cloned"

func (c Config) cloneFile() string { return filepath.Join(c.Data, cloneMark) }

func clonedError(cfg Config, other string) error {
	return api.Errorf(api.DataDirCopied,
		"%w: the one at %s has the same key, and stays in the cluster; run `peer leave --purge` here and join again, "+
			"or to use this one instead, turn the other off and delete %s", ErrCloned, other, cfg.cloneFile())
}

// CheckClone returns an error with [ErrCloned] if the data directory is marked as that of a clone.
func CheckClone(cfg Config) error {
	other, err := os.ReadFile(cfg.cloneFile())
	if err != nil {
		return nil // usually there is no such file; otherwise the members refuse the clone again
	}

	return clonedError(cfg, strings.TrimSpace(string(other)))
}

// MarkClone marks this computer as a clone, and returns the error with which its peer stops.
func MarkClone(cfg Config, other netip.Addr) error {
	if err := fsync.Replace(cfg.cloneFile(), []byte(other.String()+"\n")); err != nil {
		cfg.Logger.Warn("can't mark the data directory as that of a clone", "error", err)
	}

	return clonedError(cfg, other.String())
}
