// Sign creates the key of releases and signs their files, in the formats of minisign.
//
//	sign KEY                           create KEY and KEY.pub
//	sign KEY FILE                      write FILE.minisig
//	sign KEY PROGRAM VERSION OS ARCH   write PROGRAM.minisig, as package release expects it
package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"aead.dev/minisign"

	"starling.dev/starling/feature/upgrade/release"
)

func main() {
	err := errors.New("usage: sign KEY [FILE [VERSION OS ARCH]]")
	switch args := os.Args[1:]; len(args) {
	case 1:
		err = create(args[0])
	case 2, 5:
		err = sign(args[0], args[1], args[2:])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "sign:", err)
		os.Exit(1)
	}
}

// create writes a new pair of keys. It never replaces a private key.
func create(name string) error {
	public, private, err := minisign.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	secret, _ := private.MarshalText() // never fails
	text, _ := public.MarshalText()
	_, err = f.Write(secret)
	return errors.Join(err, f.Close(), os.WriteFile(name+".pub", append(text, '\n'), 0o644))
}

func sign(keyFile, name string, id []string) error {
	var key minisign.PrivateKey
	text, err := os.ReadFile(keyFile)
	if err == nil {
		err = key.UnmarshalText(text)
	}
	if err != nil {
		return fmt.Errorf("read the key: %w", err)
	}
	content, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	if len(id) == 0 {
		return os.WriteFile(name+".minisig", minisign.SignWithComments(key, content, filepath.Base(name), "signature of a Starling release"), 0o644)
	}
	return os.WriteFile(name+".minisig", release.SignFor(id[1], key, release.ID{Version: id[0], Arch: id[2]}, content), 0o644)
}
