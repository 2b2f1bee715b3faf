package imagestore

import (
	"context"
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/oci/fault"
)

// LoginSecret is the secret that holds "USER:PASSWORD" for each registry, under the registry's host.
const LoginSecret = "registries"

// credentials returns the user and the password for a registry's host, or two empty strings if there are none.
func (c Sources) credentials(ctx context.Context, host string) (user, password string, err error) {
	if c.Login == nil {
		return "", "", nil
	}
	if host == "registry-1.docker.io" {
		host = "docker.io"
	}
	login, err := c.Login(ctx, host)
	user, password, found := strings.Cut(login, ":")
	if login != "" && !found {
		return "", "", fault.New(api.Invalid, nil, "the value %s of secret/%s must be USER:PASSWORD", host, LoginSecret)
	}
	return user, password, err
}

// advice explains why a registry refused, and where to change the credentials.
func (c Sources) advice(host string) string {
	ctx, cancel := context.WithTimeout(context.Background(), askWithin)
	defer cancel()
	switch user, _, err := c.credentials(ctx, host); {
	case err != nil:
		return err.Error()
	case user == "":
		return fmt.Sprintf("it needs credentials; pass USER:PASSWORD to `peer secret set %s %s`", LoginSecret, host)
	}
	return "it rejects the credentials in secret/" + LoginSecret + ", or their user has no access to the image"
}
