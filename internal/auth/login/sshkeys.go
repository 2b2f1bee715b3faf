package login

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"starling.dev/starling/internal/base/progress"
)

// Signers returns the keys of the SSH agent, and those in a home directory. OpenSSH signs with them, so it handles passphrases and
// hardware keys as usual.
func Signers(ctx context.Context, home string) ([]Signer, error) {
	var list []Signer
	held, _ := exec.CommandContext(ctx, "ssh-add", "-L").Output() // there may be no agent
	for line := range strings.Lines(string(held)) {
		if fingerprint := Fingerprint(line); fingerprint != "" {
			list = append(list, Signer{fingerprint, agentSigner(line)})
		}
	}

	files, _ := filepath.Glob(filepath.Join(home, ".ssh", "*.pub")) // a home with a pattern in its name has no keys
	for _, file := range files {
		if s, err := FileSigner(file); err == nil {
			list = append(list, s)
		}
	}

	if len(list) == 0 {
		return nil, errors.New("there is no SSH key in the agent or in ~/.ssh; name one with --key, or create one with `ssh-keygen -t ed25519`")
	}
	return list, nil
}

// FileSigner returns the key in a pair of files. It takes the name of either one.
func FileSigner(file string) (Signer, error) {
	private := strings.TrimSuffix(file, ".pub")
	public, err := os.ReadFile(private + ".pub")
	if err != nil {
		return Signer{}, fmt.Errorf("read the public key: %w; `ssh-keygen -y -f %s` prints it", err, private)
	}

	fingerprint := Fingerprint(string(public))
	if fingerprint == "" {
		return Signer{}, fmt.Errorf("%s.pub is not a public SSH key", private)
	}
	if _, err := os.Stat(private); err != nil {
		return Signer{fingerprint, agentSigner(string(public))}, nil
	}
	return Signer{fingerprint, func(ctx context.Context, message []byte) ([]byte, error) { return sign(ctx, private, message) }}, nil
}

// agentSigner returns the function that signs with a key of the agent. ssh-keygen wants its public part in a file.
func agentSigner(public string) func(context.Context, []byte) ([]byte, error) {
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
		return sign(ctx, file, message)
	}
}

func sign(ctx context.Context, keyFile string, message []byte) ([]byte, error) {
	defer progress.Hold(ctx)()

	cmd := exec.CommandContext(ctx, "ssh-keygen", "-q", "-Y", "sign", "-n", signatureNamespace, "-f", keyFile)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(message), os.Stderr // it may ask for a touch of the key
	signature, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("sign with ssh-keygen, of OpenSSH 8.1 or later: %w", err)
	}
	return signature, nil
}
