package daemon

import (
	"errors"
	"fmt"
	"hash/fnv"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/fsync"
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
	cfg = cfg.withDefaults()
	other, err := os.ReadFile(cfg.cloneFile())
	if err != nil {
		return nil // usually there is no such file; otherwise the members refuse the clone again
	}

	return clonedError(cfg, strings.TrimSpace(string(other)))
}

// yield marks this computer as a clone, and returns the error with which its peer stops.
func (g *mesh) yield(other netip.Addr) error {
	if err := fsync.Replace(g.cfg.cloneFile(), []byte(other.String()+"\n")); err != nil {
		g.cfg.Logger.Warn("can't mark the data directory as that of a clone", "error", err)
	}

	return clonedError(g.cfg, other.String())
}

// cloneFindings names the clones that this machine has met.
func (g *mesh) cloneFindings() (found []*apiv1.Finding) {
	for _, c := range g.transport.Clones() {
		m, _ := g.verifier.Snapshot().ByID(c.Machine)
		kept := "this one"
		if c.Kept.IsValid() {
			kept = "the one at " + c.Kept.String()
		}

		found = append(found, &apiv1.Finding{
			What: "clone",
			Rule: fmt.Sprintf("two computers have the key of %s: %s stays in the cluster, and the one at %s was refused at %s",
				m.Name, kept, c.Refused, c.Seen.UTC().Format("15:04:05 MST")),
			Remedy: fmt.Sprintf("change nothing; turn off the clone at %s, or run `peer leave --purge` on the clone and join it again", c.Refused),
		})
	}

	return found
}

// bootID returns a number that stays the same while this peer's containers can keep running, and that differs between
// clones: it depends on the kernel's boot, and on the scope within it. It is 0 if the kernel doesn't name its boot.
func bootID(cfg Config) uint64 {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return 0
	}

	sum := fnv.New64a()
	fmt.Fprintf(sum, "%s%s", boot, cfg.Namespace)

	return sum.Sum64()
}
