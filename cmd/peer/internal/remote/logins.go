package remote

import (
	"cmp"
	"maps"
	"slices"

	"starling.dev/starling/feature/auth/login"
)

// KeepLogin stores the context of a login, makes it the current one, and returns its name. Unless a name is wanted, it replaces
// an earlier login to the cluster, or else takes the cluster's own name.
func (c *Contexts) KeepLogin(wanted, clusterName string, on Context) (string, error) {
	replaces := func(name string) bool { return c.Named[name].Login != "" && c.Named[name].Cluster == on.Cluster }
	names := slices.Sorted(maps.Keys(c.Named))

	name := wanted
	switch earlier := slices.IndexFunc(names, replaces); {
	case wanted != "":
	case earlier >= 0:
		name = names[earlier]
	case c.checkNew(clusterName) == nil:
		name = clusterName
	default:
		name = clusterName + "-" + on.Cluster[:4]
	}

	if err := c.checkNew(name); err != nil && !replaces(name) {
		return "", err
	}
	on.Namespace = cmp.Or(on.Namespace, c.Named[name].Namespace)
	c.Current, c.Named[name] = name, on
	return name, nil
}

// loginOf returns the credential of a context, or the zero value.
func loginOf(on Context) login.Credential {
	credential, _ := login.Parse(on.Login) // a context over SSH has none
	return credential
}
