package volumes

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume/record"
)

func TestAnImportOverwritesOnlyItsOwnUnusedData(t *testing.T) {
	s, k, dir := holding(t)
	accept := func(origin string) error {
		_, err := s.name(k.Live.Key).acceptImport(importRound{Import: Import{Origin: origin}}, k.Live.Version())
		return err
	}

	must(t, accept("first"))
	must(t, os.WriteFile(filepath.Join(dir, "row"), nil, 0o600))
	must(t, accept("first"))
	if err := accept("second"); api.CodeOf(err) != api.AlreadyExists {
		t.Errorf("another origin gets %v", err)
	}

	_, err := s.Use(t.Context(), "pod", k.Live.Key, k.Live.Version())
	must(t, err)
	if err := accept("first"); !errors.Is(err, record.ErrInUse) {
		t.Errorf("beside a pod, the import gets %v", err)
	}
}

func TestTheImportOfAFileLeavesItsNeighboursOut(t *testing.T) {
	dir := t.TempDir()
	must(t, errors.Join(os.WriteFile(dir+"/app.db", []byte("rows"), 0o600), os.WriteFile(dir+"/.env", nil, 0o600)))

	from, err := Import{Path: dir + "/app.db"}.Scan()
	if err != nil || from.Dir != dir || len(from.Files) != 2 || from.Files[1].Path != "app.db" {
		t.Errorf("the source is %+v, %v", from, err)
	}
}
