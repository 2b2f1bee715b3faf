package home

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/peer/gossip"
)

// PeerTable keeps the addresses of other machines across restarts.
type PeerTable struct {
	file   string
	joined []gossip.Known // the table from the time of joining
	log    *slog.Logger
}

// Peers returns the table of this data directory.
func (h *Home) Peers() PeerTable {
	return PeerTable{file: filepath.Join(h.cfg.Data, "peers.json"), joined: h.facts.Known, log: h.cfg.Logger}
}

// Known returns the peer table of the last run, or the one from joining.
func (t PeerTable) Known() []gossip.Known {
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

// Save replaces the table. It logs a failure.
func (t PeerTable) Save(known []gossip.Known) {
	if err := t.write(known); err != nil {
		t.log.Warn("can't save the peer table", "error", err)
	}
}

// AddFound stores where a machine was found. If the machine has no row, it gets the given one.
func (t PeerTable) AddFound(row gossip.Known) error {
	known := t.Known()
	if i := slices.IndexFunc(known, func(k gossip.Known) bool { return k.ID == row.ID }); i >= 0 {
		known[i].Found = row.Found
	} else {
		known = append(known, row)
	}
	return t.write(known)
}

func (t PeerTable) write(known []gossip.Known) error {
	raw, err := json.Marshal(known)
	if err != nil {
		return err
	}
	return fsync.Replace(t.file, raw)
}
