package login

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"starling.dev/starling/internal/keyfile"
	"starling.dev/starling/internal/progress"
)

// Signers returns the keys that agents hold, and those in a home directory. OpenSSH signs with them, so it handles passphrases and
// hardware keys as usual.
func Signers(home string, held []Signer) ([]Signer, error) {
	list := slices.Clone(held)
	files, _ := filepath.Glob(filepath.Join(home, ".ssh", "*.pub")) // a home with a pattern in its name has no keys
	for _, file := range files {
		if s, err := FileSigner(file, held); err == nil {
			list = append(list, s)
		}
	}

	if len(list) == 0 {
		return nil, errors.New("there is no SSH key in the agent or in ~/.ssh; name one with --key, or create one with `ssh-keygen -t ed25519`")
	}
	return list, nil
}

// FileSigner returns the key in a pair of files. It takes the name of either one. If it is among the keys that agents hold, and
// has no private file, its agent signs.
func FileSigner(file string, held []Signer) (Signer, error) {
	private := strings.TrimSuffix(file, ".pub")
	public, err := keyfile.Read(private + ".pub")
	if err != nil {
		return Signer{}, fmt.Errorf("read the public key: %w; `ssh-keygen -y -f %s` prints it", err, private)
	}

	keys, err := keyfile.Parse(private+".pub", public)
	if err != nil {
		return Signer{}, err
	}
	first := slices.IndexFunc(keys, func(k keyfile.Key) bool { return Fingerprint(k.Text) != "" })
	if first < 0 {
		return Signer{}, fmt.Errorf("%s.pub is not a public SSH key", private)
	}

	fingerprint, usual := Fingerprint(keys[first].Text), agent("")
	if _, err := os.Stat(private); err == nil {
		return Signer{fingerprint, func(ctx context.Context, message []byte) ([]byte, error) { return usual.sign(ctx, private, message) }}, nil
	}
	if i := slices.IndexFunc(held, func(s Signer) bool { return s.Fingerprint == fingerprint }); i >= 0 {
		return held[i], nil
	}
	return Signer{fingerprint, usual.signer(keys[first].Text)}, nil
}

// signer returns the function that signs with a key of the agent. ssh-keygen wants its public part in a file.
func (a agent) signer(public string) func(context.Context, []byte) ([]byte, error) {
	return func(ctx context.Context, message []byte) ([]byte, error) {
		dir, err := os.MkdirTemp("", "starling-login-")
		if err != nil {
			return nil, err
		}
		defer func() { _ = os.RemoveAll(dir) }()

		file := filepath.Join(dir, "key.pub")
		if err := os.WriteFile(file, []byte(public), 0o600); err != nil {
			return nil, err
		}
		return a.sign(ctx, file, message)
	}
}

func (a agent) sign(ctx context.Context, keyFile string, message []byte) ([]byte, error) {
	defer progress.Hold(ctx)()

	cmd := a.command(ctx, "ssh-keygen", "-q", "-Y", "sign", "-n", signatureNamespace, "-f", keyFile)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(message), os.Stderr // it may ask for a touch of the key
	signature, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("sign with ssh-keygen, of OpenSSH 8.1 or later: %w", err)
	}
	return signature, nil
}
