package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"aead.dev/minisign"
	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/feature/upgrade/release"
)

// releaseFlags names the archives that hold the program for new machines.
type releaseFlags struct {
	files   []string
	keyFile string
}

func (f *releaseFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.files, "release", nil,
		"install the program from this `FILE`, a release for Linux; repeat it for each architecture (default on Linux: this program)")
	cmd.Flags().StringVar(&f.keyFile, "release-key", "", "also trust releases that the public key in this `FILE` has signed")
}

// programs returns the programs in the archives by architecture. It fails unless a trusted key has signed each.
func (f *releaseFlags) programs(build command.Build) (map[string][]byte, error) {
	keys, err := f.trusted(build)
	if err != nil {
		return nil, err
	}

	programs := map[string][]byte{}
	for _, file := range f.files {
		id, program, err := readRelease(file, keys)
		if err != nil {
			return nil, fmt.Errorf("--release %s: %w", file, err)
		}
		if programs[id.Arch] != nil {
			return nil, fmt.Errorf("--release %s: another file is for %s too; name one for each architecture", file, id.Arch)
		}
		programs[id.Arch] = program
	}
	return programs, nil
}

// trusted returns the key that was built into the program, if any, and that of --release-key.
func (f *releaseFlags) trusted(build command.Build) ([]minisign.PublicKey, error) {
	var keys []minisign.PublicKey
	var builtIn minisign.PublicKey
	if builtIn.UnmarshalText([]byte(build.ReleaseKey)) == nil {
		keys = append(keys, builtIn)
	}
	if f.keyFile == "" {
		return keys, nil
	}

	given, err := minisign.PublicKeyFromFile(f.keyFile)
	if err != nil {
		return nil, fmt.Errorf("--release-key %s: %w", f.keyFile, err)
	}
	return append(keys, given), nil
}

func readRelease(file string, keys []minisign.PublicKey) (release.ID, []byte, error) {
	archive, err := os.Open(file)
	if err != nil {
		return release.ID{}, nil, err
	}
	defer archive.Close()

	var program bytes.Buffer
	id, err := release.Extract(&program, archive, keys)
	if errors.Is(err, release.ErrUntrusted) {
		err = fmt.Errorf("%w; if you trust it, name its public key with --release-key minisign.pub", err)
	}
	return id, program.Bytes(), err
}
