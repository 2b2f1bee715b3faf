package local

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/secrets"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/oci/imagestore"
)

// authFile keeps the flag --registry-auth of the first release working. It copies the logins in a file that
// `docker login` or `podman login` wrote to the secret that pulls use today.
type authFile struct {
	path string
	peer *client.Client
	log  *slog.Logger

	// copied holds the logins that this process has stored, by host. They are stored again only if the file changes
	// them, so that machines with different files don't overwrite each other forever.
	copied map[string]string
}

// authFileInterval is how soon a change of the file takes effect.
const authFileInterval = time.Second

// followAuthFile copies the logins of a file to the peer at a socket, in the background, until the caller calls stop.
func followAuthFile(ctx context.Context, path, socket string, log *slog.Logger) (stop func()) {
	f := &authFile{path: path, peer: client.New(socket), log: log, copied: map[string]string{}}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { f.run(ctx) })

	return func() {
		cancel()
		running.Wait()
		f.peer.Close()
	}
}

// run copies the logins until ctx ends. It logs each failure once.
func (f *authFile) run(ctx context.Context) {
	for logged := ""; wake.After(ctx, authFileInterval); {
		err := client.AsError(f.copy(ctx))
		switch {
		case err == nil:
			logged = ""
		case ctx.Err() != nil, errors.As(err, new(*client.NoPeerError)): // the peer is starting or stopping
		case err.Error() != logged:
			logged = err.Error()
			f.log.Warn("the logins of --registry-auth were not stored", "file", f.path, "error", err)
		}
	}
}

// copy stores the logins that are new in the file.
func (f *authFile) copy(ctx context.Context) error {
	logins, err := readLogins(f.path)
	if err != nil {
		return err
	}

	key := secret.Key(api.DefaultNamespace, imagestore.LoginSecret)
	to := secrets.Secret{Peer: f.peer, Key: client.KeyTo(key), Author: "root", Out: io.Discard, Applied: func(*apiv1.ApplyResponse) {}}
	var failed error
	for _, host := range slices.Sorted(maps.Keys(logins)) {
		if f.copied[host] == logins[host] {
			continue
		}
		if err := to.Set(ctx, host, strings.NewReader(logins[host])); err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		f.copied[host] = logins[host]
		f.log.Info("stored a login of --registry-auth for the whole cluster", "registry", host, "in", key.String())
	}
	return failed
}

// readLogins returns USER:PASSWORD by host, from a file in the format of containers-auth.json(5). A missing file has none.
func readLogins(path string) (map[string]string, error) {
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var file struct {
		Auths map[string]struct{ Auth, Username, Password string }
	}
	if json.Unmarshal(raw, &file) != nil { // its error may quote a part of a password
		return nil, fmt.Errorf("the file is not valid; write it with `podman login --authfile %s REGISTRY`", path)
	}

	logins := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(file.Auths)) {
		entry, host := file.Auths[name], registryHost(name)
		login := entry.Username + ":" + entry.Password
		if entry.Auth != "" {
			plain, err := base64.StdEncoding.DecodeString(entry.Auth)
			login = string(plain)
			if err != nil || !strings.Contains(login, ":") {
				return nil, fmt.Errorf("auths[%q].auth must be the base64 of USER:PASSWORD", name)
			}
		}

		usable := login != ":" && !strings.Contains(host, "/") // not that of a helper program, or of one repository
		if usable && (logins[host] == "" || name == host) {
			logins[host] = login
		}
	}
	return logins, nil
}

// registryHost returns an entry's name without its scheme, and without the path that Docker writes for its own registry.
func registryHost(name string) string {
	name = strings.TrimSuffix(name, "/v1/")
	return strings.TrimPrefix(strings.TrimPrefix(name, "https://"), "http://")
}
