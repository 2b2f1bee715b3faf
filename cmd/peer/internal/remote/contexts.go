package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/fsync"
)

// Local is the name of the context that means this machine's own peer.
const Local = "local"

// Context says how to reach a cluster. The zero value means this machine's own peer.
type Context struct {
	// Cluster is the cluster's ID. Hosts that belong to another one are skipped.
	Cluster string `json:"cluster"`
	Hosts   []Host `json:"hosts"`
	// Login is the secret from `peer login`. A context that has one has no hosts.
	Login string `json:"login,omitempty"`
	// KeyFile is the SSH key that renews the login. If it is empty, the usual keys are tried.
	KeyFile string `json:"keyFile,omitempty"`
	// Namespace is the namespace of commands without -n. It may be empty.
	Namespace string `json:"namespace,omitempty"`
}

// discover returns the context of the hosts' cluster. If there is only one host, it adds the other managers, by
// their addresses and with the same user.
func discover(ctx context.Context, hosts []Host) (Context, error) {
	got, err := hosts[0].machines(ctx)
	return contextOf(got, hosts), err
}

func contextOf(got *apiv1.MachinesResponse, hosts []Host) Context {
	c := Context{Cluster: got.GetCluster(), Hosts: hosts}
	user := hosts[0][:strings.LastIndex(string(hosts[0]), "@")+1]
	for _, m := range got.GetMachines() {
		switch a, err := netip.ParseAddr(m.GetAddress()); {
		case err != nil || a.Zone() != "" || m.GetSelf() || m.IsMember() || len(hosts) > 1:
		case a.Is4():
			c.Hosts = append(c.Hosts, user+Host(a.String()))
		default:
			c.Hosts = append(c.Hosts, user+Host("["+a.String()+"]"))
		}
	}
	return c
}

// Contexts holds a person's names for clusters.
type Contexts struct {
	Current string             `json:"current"`
	Named   map[string]Context `json:"contexts"`
	file    string
}

// Load reads the contexts of the person whose environment env describes.
func Load(env func(string) string) (*Contexts, error) {
	home := cmp.Or(env("HOME"), env("USERPROFILE")) // the latter is that of Windows
	dir := cmp.Or(env("XDG_CONFIG_HOME"), home+"/.config")
	c := &Contexts{Current: Local, file: filepath.Join(dir, "starling", "contexts.json")}
	raw, err := os.ReadFile(c.file)
	if err == nil {
		err = json.Unmarshal(raw, c)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the contexts in %s: %w", c.file, err)
	}
	if c.Named == nil {
		c.Named = map[string]Context{}
	}
	return c, nil
}

// Save writes the contexts to their file.
func (c *Contexts) Save() error {
	raw, err := json.MarshalIndent(c, "", "  ")
	if err = cmp.Or(err, os.MkdirAll(filepath.Dir(c.file), 0o700)); err != nil {
		return err
	}
	return fsync.Replace(c.file, append(raw, '\n'))
}

// Find returns the context that a name or a destination of SSH means.
func (c *Contexts) Find(on string) (Context, error) {
	if strings.ContainsAny(on, "@:") {
		hosts, err := parseHosts(on)
		return Context{Hosts: hosts}, err
	}
	found, ok := c.Named[on]
	if !ok && on != Local {
		return found, fmt.Errorf("%w, or write ssh://USER@HOST", unknown(on))
	}
	return found, nil
}

// Add adds a context for the cluster of the hosts, and makes it the current one.
func (c *Contexts) Add(ctx context.Context, name string, destinations []string) error {
	hosts, err := parseHosts(destinations...)
	if err = cmp.Or(c.checkNew(name), err); err != nil {
		return err
	}
	found, err := discover(ctx, hosts)
	if err == nil {
		c.Current, c.Named[name] = name, found
	}
	return err
}

// Use chooses the current context.
func (c *Contexts) Use(name string) error {
	if _, ok := c.Named[name]; !ok && name != Local {
		return unknown(name)
	}
	c.Current = name
	return nil
}

// Remove removes a context. If it was the current one, Local becomes current.
func (c *Contexts) Remove(name string) error {
	if _, ok := c.Named[name]; !ok || name == Local {
		return unknown(name)
	}
	delete(c.Named, name)
	if c.Current == name {
		c.Current = Local
	}
	return nil
}

// Rows returns a table of the contexts.
func (c *Contexts) Rows() [][]string {
	mark := map[string]string{c.Current: " *"}
	rows := [][]string{{"CONTEXT", "MACHINES", "NAMESPACE"}, {Local + mark[Local], "this one", c.Named[Local].Namespace}}
	for _, name := range slices.Sorted(maps.Keys(c.Named)) {
		if name == Local { // it is only stored for its namespace
			continue
		}
		hosts := fmt.Sprint(c.Named[name].Hosts)
		if c.Named[name].Login != "" {
			hosts = fmt.Sprint(loginOf(c.Named[name]).Addresses)
		}
		rows = append(rows, []string{name + mark[name], hosts[1 : len(hosts)-1], c.Named[name].Namespace})
	}

	if !slices.ContainsFunc(rows[1:], func(row []string) bool { return row[2] != "" }) {
		for i := range rows {
			rows[i] = rows[i][:2]
		}
	}
	return rows
}

func unknown(name string) error {
	return fmt.Errorf("there is no context %q; list them with `peer context ls`", name)
}

var contextName = regexp.MustCompile(`^\w[\w.-]*$`)

// checkNew returns an error if a new context can't have the name.
func (c *Contexts) checkNew(name string) error {
	if _, taken := c.Named[name]; taken || name == Local {
		return fmt.Errorf("context %s exists already; remove it with `peer context rm %s`, or choose another name", name, name)
	}
	if !contextName.MatchString(name) {
		return fmt.Errorf("%q can't be the name of a context; use letters, digits, dots and hyphens", name)
	}
	return nil
}
