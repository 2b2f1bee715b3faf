package pod

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// StepShares mounts the directories of file servers that a pod uses. Its loop has the same name.
const StepShares = "shares"

const (
	derivedShares = "sharing"
	// fieldShares has the IDs of the mounted shares, by container and mount.
	fieldShares = "status.loops." + StepShares + ".mounted"
)

// The values of a secret with the credentials of a share.
const (
	ShareUser     = "username"
	SharePassword = "password"
)

var shareFields = []api.Field{
	{Path: "spec.containers.*.mounts.*.share", Type: api.TypeString,
		Doc: "A directory of a file server, instead of a volume: nfs://HOST/PATH or smb://HOST/SHARE. The pod's machine mounts it. " +
			"It ties the pod to no machine, and is never copied, backed up, rolled back or deleted. NFS uses the newest version 4; " +
			"with the option nolock it also tries version 3, and locks hold only within a pod. If the server is down, a stopping " +
			"pod gets 25s beyond stop.grace, at most 85s in all, and 15s at a reboot."},
	{Path: "spec.containers.*.mounts.*.credentials", Type: api.TypeString,
		Doc: "A secret of the same namespace with the values username and password, for an SMB share. Without it, the pod is a guest."},
	{Path: fieldShares + ".*.*", Type: api.TypeString, Owner: StepShares, Doc: "Identifies the share of a container's mount."},
}

var shareGroups = []api.Group{
	{Path: api.LoopStatus(StepShares), Doc: "The directories of file servers."},
	{Path: fieldShares, Doc: "The shares that the pod's machine has mounted, by container."},
	{Path: fieldShares + ".*", Key: api.KeyName, Doc: "Those of one container, by the name of the mount."},
	{Path: fieldShares + ".*.*", Key: api.KeyName},
}

// shareReads are the fields that the step shares reads.
type shareReads struct {
	// Spec has only the containers' mounts.
	Spec fields.PodSpec
	// Rerun is the count of requested restarts, as text for a hash.
	Rerun        codec.Raw `path:"lifecycle.restart"`
	Machine      string    `path:"status.machine"`
	pinnedValues           // for the credentials
}

// shareOutputs are the outputs of the step shares.
type shareOutputs struct {
	// Shares has the IDs of the mounted shares, by container and mount.
	Shares map[string]map[string]string `path:"status.loops.shares.mounted"`
}

// sharing mounts the shares. A later outage does not fail the step, since the pod's probes would no longer count; it is a finding.
func sharing() lifecycle.Loop {
	return lifecycle.Loop{
		Name: StepShares,
		Steps: []lifecycle.Step{{
			Name:       StepShares,
			If:         []string{derivedShares},
			Requires:   []string{"admit", "values"},
			RequiredBy: []string{"container"},
			Where:      lifecycle.OnMachine,
			Reads:      codec.Paths[shareReads]("spec.containers.*.mounts"),
			Outputs:    codec.Paths[shareOutputs](),
			Timeout:    2 * time.Minute,
			Every:      time.Minute, // somebody may unmount one
			Retry:      lifecycle.Retry{Base: time.Second, Max: 15 * time.Second},
			Do:         host.Do(mountShares),
			Undo: host.Undo(func(_ context.Context, h host.Host, in lifecycle.Inputs) error {
				return h.Shares().Prune(in.ID, nil)
			}),
			Expect: func(in lifecycle.Inputs) lifecycle.Outputs {
				return codec.Encode(shareIDs(codec.Decode[shareReads](in.Fields)))
			},

			FreshBackoff: true,
		}},
	}
}

// sharedMount is a mount of a share.
type sharedMount struct {
	container, name string
	mountView
}

func sharedMounts(spec fields.PodSpec) (list []sharedMount) {
	for container, c := range spec.Containers().All() {
		for name, m := range c.Mounts().All() {
			if m.HasShare() {
				list = append(list, sharedMount{container, name, m})
			}
		}
	}
	return list
}

// Shares returns the URLs of the shares in a pod's spec.
func Shares(f api.Fields) (urls []string) {
	if !mentions(f, ".share") {
		return nil
	}
	for _, m := range sharedMounts(fields.PodSpec(f)) {
		urls = append(urls, m.Share())
	}
	return urls
}

// MountedShare returns the URL of a pod's mounted share with an ID, or "" if the pod has none.
func MountedShare(o *lifecycle.Object, id string) string {
	ids := fields.PodStatus(o.Results[StepShares].Outputs).Loops().Shares().Mounted()
	for _, m := range sharedMounts(fields.PodSpec(o.Fields)) {
		if ids.Get(m.container).Get(m.name) == id {
			return m.Share()
		}
	}
	return ""
}

// credentialUses returns the values that a mount needs to log in.
func credentialUses(m mountView) []use {
	if !m.HasCredentials() {
		return nil
	}
	source := "secret/" + m.Credentials()
	return []use{{source: source, name: ShareUser}, {source: source, name: SharePassword}}
}

// shareIDs returns the step's outputs. Equal mounts of two containers get one ID, and so one cache. A restart mounts again, which
// cures a stale mount, and one whose server has another address now.
func shareIDs(r shareReads) (out shareOutputs) {
	for _, m := range sharedMounts(r.Spec) {
		at := mountPath(m.container, m.name)
		all := r.Spec[at+".share"] + r.Spec[at+".options"] + string(r.Rerun)
		for _, u := range credentialUses(m.mountView) {
			all += fmt.Sprint(u.versions(r.Pins.Strings()))
		}

		if out.Shares[m.container] == nil {
			put(&out.Shares, m.container, map[string]string{})
		}
		out.Shares[m.container][m.name] = config.Version(all)
	}
	return out
}

func mountShares(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[shareReads](in.Fields)
	out := shareIDs(r)
	for _, m := range sharedMounts(r.Spec) {
		if err := mountShare(ctx, h, in, m.mountView, out.Shares[m.container][m.name], r.Pins.Strings()); err != nil {
			// Running containers keep their mounts.
			message := fmt.Sprintf("%s: %v", m.Share(), err)
			return nil, &lifecycle.Error{Code: api.ShareUnavailable, Message: message, Outputs: in.Previous}
		}
	}
	return codec.Encode(out), nil
}

func mountShare(ctx context.Context, h host.Host, in lifecycle.Inputs, m mountView, id string, pins []string) error {
	s, err := ParseShare(m.Share())
	if err != nil {
		return err
	}

	values := map[string]string{}
	for _, u := range credentialUses(m) {
		value, err := h.Values(ctx, u.key(in.Key.Namespace), u.versions(pins))
		if err != nil {
			return err
		}
		maps.Copy(values, value)
	}
	s.ID, s.Options, s.User, s.Password = id, m.Options(), values[ShareUser], values[SharePassword]
	return h.Shares().Mount(ctx, in.ID, s)
}

// addShares adds the mounts of shares to the containers, and returns their IDs.
func addShares(h host.Host, podID string, r containerReads, specs []host.ContainerSpec) (ids []string, err error) {
	for _, m := range sharedMounts(r.Spec) {
		id := r.Shares[m.container][m.name]
		dir, err := h.Shares().Dir(podID, id)
		if err != nil {
			return nil, &lifecycle.Error{Code: api.ShareUnavailable, Message: fmt.Sprintf("%s: %v", m.Share(), err)}
		}

		c := &specs[slices.IndexFunc(specs, func(c host.ContainerSpec) bool { return c.Name == m.container })]
		c.Mounts = append(c.Mounts, host.Mount{
			Source: dir, Target: m.Path(), ReadOnly: m.Readonly(),
			Foreign: true, NoExec: slices.Contains(m.Options(), "noexec"),
		})
		sortMounts(c.Mounts)
		ids = append(ids, id)
	}
	return ids, nil
}

const (
	// sharePatience is how long after their grace containers may wait for a file server, so that they can write out their files.
	sharePatience = 15 * time.Second
	// maxSharePatience keeps the wait below the time-out of the step container.
	maxSharePatience = 75 * time.Second
)

// unblockShares lets a pod's containers end although a file server is down, until stop is called. It spares the shares
// that the pod goes on using.
func unblockShares(h host.Host, in lifecycle.Inputs, spared []string) (stop func()) {
	return h.Shares().Unblock(in.ID, spared, min(fields.PodSpec(in.Fields).Stop().Grace()+sharePatience, maxSharePatience))
}

// ParseShare parses the URL of a share.
func ParseShare(text string) (host.Share, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || (u.Scheme != host.NFS && u.Scheme != host.SMB) || u.Hostname() == "" || strings.ContainsAny(text, "?#"):
		return host.Share{}, errors.New("write nfs://HOST/PATH or smb://HOST/SHARE")
	case u.User != nil:
		return host.Share{}, errors.New("the URL has a user; put that and the password into a secret, and name it in credentials")
	}

	s := host.Share{Protocol: u.Scheme, Server: u.Hostname(), Port: u.Port(), Path: path.Clean("/" + u.Path)}
	if u.Path == "" || (s.Protocol == host.SMB && s.Path == "/") {
		return host.Share{}, fmt.Errorf("the URL names no directory; write %s://%s/NAME", u.Scheme, u.Host)
	}
	return s, nil
}

var (
	shareOption = lazy.Regexp(`^[A-Za-z_][A-Za-z0-9_.-]*(=[^,\x00-\x1f]+)?$`)
	// secretOption matches the options by which mount.cifs takes credentials. Unlike package secretname, it does not guess.
	secretOption = lazy.Regexp(`^(user(name)?|pass(word)?2?|cred(entials)?)=`)
)

// shareRules checks the share of the mount at a path, if it has one.
func shareRules(f api.Fields, mount string, add api.Report) {
	s, err := ParseShare(f.String(mount + ".share"))
	if f.Has(mount+".share") && err != nil {
		add(mount+".share", "%v", err)
	}

	switch badName := api.CheckName(f.String(mount + ".credentials")); {
	case !f.Has(mount + ".credentials"):
	case !f.Has(mount+".share") || s.Protocol == host.NFS:
		add(mount+".credentials", "only an SMB share has credentials; an NFS server admits machines by their addresses")
	case badName != nil:
		add(mount+".credentials", "name a secret with the values username and password: %v", badName)
	}

	for _, option := range f.Strings(mount + ".options") {
		name, _, _ := strings.Cut(option, "=")
		switch {
		case !f.Has(mount + ".share"):
		case secretOption().MatchString(option):
			add(mount+".options", "the option %s belongs in a secret with the values username and password; name that in credentials", name)
		case !shareOption().MatchString(option):
			add(mount+".options", "the option %q is malformed; write each one as an item of its own, as in [hard, nfsvers=4.1]", name)
		}
	}
}
