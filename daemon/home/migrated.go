package home

import (
	"cmp"

	"starling.dev/starling/daemon/migrate"
)

// resumeMigration gives a migrated machine that has yet to join its old name and settings.
func (h *Home) resumeMigration() (err error) {
	h.waiting, err = migrate.ReadWaiting(h.Store)
	if h.waiting != nil {
		h.cfg.Name = h.waiting.Name
		h.cfg.WireGuard = cmp.Or(h.cfg.WireGuard, &h.waiting.WireGuard)
	}
	return err
}
