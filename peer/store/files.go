package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// tableBytes returns the total size of the tables of a closed database, or 0 for a new one.
func tableBytes(dir string) (int64, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, fmt.Errorf("list tables: %w", err)
	}
	n := int64(0)
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".sst" {
			continue
		}
		info, err := e.Info()
		if err != nil {
			return 0, fmt.Errorf("list tables: %w", err)
		}
		n += info.Size()
	}
	return n, nil
}

// countTables returns the number of tables of a closed database. It includes the write-ahead logs, which become tables.
func countTables(dir string) (int, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, fmt.Errorf("list tables: %w", err)
	}

	n := 0
	for _, e := range entries {
		if ext := filepath.Ext(e.Name()); ext == ".sst" || ext == ".mem" {
			n++
		}
	}
	return n, nil
}
