package store

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
)

// The package documentation explains the size of the memtable.
const (
	memTableSize   = 8 << 20
	defaultReserve = 16 << 20
)

// Config configures a [Store].
type Config struct {
	// Dir is the data directory. Open creates it if it does not exist. Required.
	Dir string
	// Logger receives the few messages that an operator should see. Required.
	Logger *slog.Logger
	// MachineID identifies the machine, for example with the content of /etc/machine-id.
	// Open refuses a directory that was written under another MachineID. If it is empty,
	// Open doesn't check it.
	MachineID string
	// ReserveBytes is the size of the reserve file. The default is 16 MiB.
	ReserveBytes int64
}

func (c Config) validate() error {
	if c.Dir == "" {
		return errors.New("store: Dir is required")
	}
	if c.Logger == nil {
		return errors.New("store: Logger is required")
	}
	if c.ReserveBytes < 0 {
		return fmt.Errorf("store: ReserveBytes is %d, must not be negative", c.ReserveBytes)
	}
	return nil
}

func (c Config) withDefaults() Config {
	c.ReserveBytes = cmp.Or(c.ReserveBytes, defaultReserve)
	return c
}
