package daemon

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"starling.dev/starling/gossip"
	"starling.dev/starling/internal/base/fsync"
)

// peerTable keeps the addresses of other machines across restarts.
type peerTable struct {
	file   string
	joined []gossip.Known // the table from the time of joining
	log    *slog.Logger
}

func peerTableOf(h *home) peerTable {
	return peerTable{file: filepath.Join(h.cfg.Data, "peers.json"), joined: h.facts.Known, log: h.cfg.Logger}
}

// knownPeers returns the peer table of the last run, or the one from joining.
func (t peerTable) knownPeers() []gossip.Known {
	raw, err := os.ReadFile(t.file)
	if err != nil {
		return t.joined
	}
	var known []gossip.Known
	if err := json.Unmarshal(raw, &known); err != nil {
		t.log.Warn("the peer table is damaged; using the one from the time of joining", "file", t.file, "error", err)
		return t.joined
	}
	return known
}

func (t peerTable) savePeers(known []gossip.Known) {
	if err := t.write(known); err != nil {
		t.log.Warn("can't save the peer table", "error", err)
	}
}

// addFound stores where a machine was found. If the machine has no row, it gets the given one.
func (t peerTable) addFound(row gossip.Known) error {
	known := t.knownPeers()
	if i := slices.IndexFunc(known, func(k gossip.Known) bool { return k.ID == row.ID }); i >= 0 {
		known[i].Found = row.Found
	} else {
		known = append(known, row)
	}
	return t.write(known)
}

func (t peerTable) write(known []gossip.Known) error {
	raw, err := json.Marshal(known)
	if err != nil {
		return err
	}
	return fsync.Replace(t.file, raw)
}
