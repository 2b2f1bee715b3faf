package imagestore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
)

// LoginSecret is the secret that holds "USER:PASSWORD" for each registry, under the registry's host.
const LoginSecret = "registries"

// dockerHub is the domain of Docker Hub in full references, and dockerHubAPI is the host that serves it.
const (
	dockerHub    = "docker.io"
	dockerHubAPI = "registry-1.docker.io"
)

// namesOf returns the names under which people may have stored the login or the settings of a host, the usual one first.
func namesOf(host string) []string {
	hub := []string{dockerHub, "index.docker.io", dockerHubAPI, "registry.hub.docker.com", "hub.docker.com"}
	bare := strings.TrimSuffix(host, ":443")

	switch {
	case slices.Contains(hub, bare):
		return hub
	case !strings.Contains(bare, ":"):
		return []string{bare, bare + ":443"}
	}

	return []string{host}
}

// credentials returns the user and the password for a host, or two empty strings if there are none.
func (c Sources) credentials(ctx context.Context, host string) (user, password string, err error) {
	if c.Login == nil {
		return "", "", nil
	}

	for _, name := range namesOf(host) {
		login, err := c.Login(ctx, name)
		if err != nil {
			return "", "", err
		}
		if login == "" {
			continue
		}

		user, password, found := strings.Cut(login, ":")
		if !found {
			return "", "", NewFault(api.Invalid, nil, "the value %s of secret/%s must be USER:PASSWORD", name, LoginSecret)
		}

		return user, password, nil
	}

	return "", "", nil
}

// loginCommand returns the advice to store a login for a host.
func loginCommand(host string) string {
	return fmt.Sprintf("pass USER:PASSWORD to `peer secret set %s %s`", LoginSecret, namesOf(host)[0])
}
