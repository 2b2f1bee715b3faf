package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"starling.dev/starling/kinds/host"
)

// connect returns a client for the authority of a certificate, and its transport. The caller closes the idle connections.
func connect(want host.Certificate) (*protocol.Client, *authority, error) {
	transport, err := trusting(want.Trust)
	if err != nil {
		return nil, nil, err
	}

	through := &authority{next: transport}
	return &protocol.Client{
		Directory: want.Directory, UserAgent: "starling", HTTPClient: &http.Client{Transport: through, Timeout: 30 * time.Second},
	}, through, nil
}

// trusting returns a transport that trusts the roots in a file, or without a file those of the system.
func trusting(file string) (*http.Transport, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if file == "" {
		return transport, nil
	}
	transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
	if raw, err := os.ReadFile(file); err != nil {
		return nil, fmt.Errorf("every machine needs the file of spec.tls.acme.trust: %w", err)
	} else if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(raw) {
		return nil, fmt.Errorf("%s contains no PEM certificate", file)
	}
	return transport, nil
}

// errBinding marks the refusal of an external account binding. It spends no order, and a new value in the secret may cure it.
var errBinding = errors.New("create an account with spec.tls.acme.eabSecret")

// account finds or creates an account. Sites share it, since authorities limit new accounts too.
//
// Each machine has its own, unless there is a binding. That may be good for one account only, so the key derives from the binding.
func (c Client) account(ctx context.Context, client *protocol.Client, email string, binding protocol.EAB) (protocol.Account, error) {
	seed, name := c.MachineKey, email
	if binding.KeyID != "" {
		seed, name = []byte(binding.MACKey), binding.KeyID
	}
	raw, err := hkdf.Key(sha256.New, seed, nil, "starling acme "+client.Directory+" "+name, 32)
	if err != nil {
		return protocol.Account{}, err
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), raw)
	if err != nil {
		return protocol.Account{}, err
	}

	account := protocol.Account{Contact: []string{"mailto:" + email}, TermsOfServiceAgreed: true, PrivateKey: key}
	if binding.KeyID == "" {
		return client.NewAccount(ctx, account)
	}
	return boundAccount(ctx, client, account, binding)
}

// boundAccount shows the binding only if the account does not exist, since an authority may refuse one that was used.
func boundAccount(ctx context.Context, client *protocol.Client, account protocol.Account, binding protocol.EAB) (protocol.Account, error) {
	existing, err := client.GetAccount(ctx, protocol.Account{PrivateKey: account.PrivateKey})
	if _, refused := errors.AsType[protocol.Problem](err); !refused {
		return existing, err
	}

	if err := account.SetExternalAccountBinding(ctx, client, binding); err != nil {
		return account, fmt.Errorf("%w: %w", errBinding, err)
	}
	account, err = client.NewAccount(ctx, account)
	if err != nil {
		return account, fmt.Errorf("%w: %w", errBinding, err)
	}
	return account, nil
}
