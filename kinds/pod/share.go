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
	"starling.dev/starling/host"
	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/features"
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
	{Path: "spec.containers.*.mounts.*.share", Type: api.TypeString, Since: features.Data,
		Doc: "A directory of a file server, instead of a volume: nfs://HOST/PATH or smb://HOST/SHARE. The pod's machine mounts it. " +
			"It ties the pod to no machine, and is never copied, backed up, rolled back or deleted. NFS uses the newest version 4; " +
			"with the option nolock it also tries version 3, and locks hold only within a pod. If the server is down, a stopping " +
			"pod gets 25s beyond stop.grace, at most 85s in all, and 15s at a reboot."},
	{Path: "spec.containers.*.mounts.*.credentials", Type: api.TypeString, Since: features.Data,
		Doc: "A secret of the same namespace with the values username and password, for an SMB share. Without it, the pod is a guest."},
	{Path: fieldShares + ".*.*", Type: api.TypeString, Owner: StepShares, Doc: "Identifies the share of a container's mount."},
}

var shareGroups = []api.Group{
	{Path: api.LoopStatus(StepShares), Doc: "The directories of file servers."},
	{Path: fieldShares, Doc: "The shares that the pod's machine has mounted, by container."},
	{Path: fieldShares + ".*", Key: api.KeyName, Doc: "Those of one container, by the name of the mount."},
	{Path: fieldShares + ".*.*", Key: api.KeyName},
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
			Reads:      []string{"status.machine", derivedPins, "spec.containers.*.mounts", "lifecycle.restart"},
			Outputs:    []string{fieldShares},
			Timeout:    2 * time.Minute,
			Every:      time.Minute, // somebody may unmount one
			Retry:      lifecycle.Retry{Base: time.Second, Max: 15 * time.Second},
			Do:         stephost.Do(mountShares),
			Undo: stephost.Undo(func(_ context.Context, h stephost.Host, in lifecycle.Inputs) error {
				return h.Shares().Prune(in.ID, nil)
			}),
			Expect: shareIDs,

			FreshBackoff: true,
		}},
	}
}

// sharedMount is a mount of a share.
type sharedMount struct {
	container, name string
	// fields are those below the mount.
	fields api.Fields
}

func sharedMounts(f api.Fields) (list []sharedMount) {
	for _, container := range f.Keys("spec.containers") {
		all := api.Child("spec.containers", container) + ".mounts"
		for _, name := range f.Keys(all) {
			if at := api.Child(all, name); f.Has(at + ".share") {
				list = append(list, sharedMount{container, name, f.Sub(at)})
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
	for _, m := range sharedMounts(f) {
		urls = append(urls, m.fields.String("share"))
	}
	return urls
}

// MountedShare returns the URL of a pod's mounted share with an ID, or "" if the pod has none.
func MountedShare(o *lifecycle.Object, id string) string {
	for _, m := range sharedMounts(o.Fields) {
		if o.Results[StepShares].Outputs.String(m.output()) == id {
			return m.fields.String("share")
		}
	}
	return ""
}

func (m sharedMount) output() string { return api.Child(api.Child(fieldShares, m.container), m.name) }

// credentialUses returns the values that a mount with these fields needs to log in.
func credentialUses(mount api.Fields) []use {
	if !mount.Has("credentials") {
		return nil
	}
	source := "secret/" + mount.String("credentials")
	return []use{{source: source, name: ShareUser}, {source: source, name: SharePassword}}
}

// shareIDs returns the step's outputs. Equal mounts of two containers get one ID, and so one cache. A restart mounts again, which
// cures a stale mount, and one whose server has another address now.
func shareIDs(in lifecycle.Inputs) lifecycle.Outputs {
	out := lifecycle.Outputs{}
	for _, m := range sharedMounts(in.Fields) {
		all := m.fields["share"] + m.fields["options"] + in.Fields["lifecycle.restart"]
		for _, u := range credentialUses(m.fields) {
			all += fmt.Sprint(u.versions(in.Fields.Strings(derivedPins)))
		}
		out[m.output()] = api.Str(config.Version(all))
	}
	return out
}

func mountShares(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	out := shareIDs(in)
	for _, m := range sharedMounts(in.Fields) {
		if err := mountShare(ctx, h, in, m, out.String(m.output())); err != nil {
			// Running containers keep their mounts.
			message := fmt.Sprintf("%s: %v", m.fields.String("share"), err)
			return nil, &lifecycle.Error{Code: api.ShareUnavailable, Message: message, Outputs: in.Previous}
		}
	}
	return out, nil
}

func mountShare(ctx context.Context, h stephost.Host, in lifecycle.Inputs, m sharedMount, id string) error {
	if !h.Has(stephost.Shares) || (!h.Has(stephost.Data) && m.fields.Has("credentials")) {
		return stephost.ErrNoShares
	}
	s, err := ParseShare(m.fields.String("share"))
	if err != nil {
		return err
	}

	values := map[string]string{}
	for _, u := range credentialUses(m.fields) {
		value, err := h.Values(ctx, u.key(in.Key.Namespace), u.versions(in.Fields.Strings(derivedPins)))
		if err != nil {
			return err
		}
		maps.Copy(values, value)
	}
	s.ID, s.Options, s.User, s.Password = id, m.fields.Strings("options"), values[ShareUser], values[SharePassword]
	return h.Shares().Mount(ctx, in.ID, s)
}

// addShares adds the mounts of shares to the containers, and returns their IDs.
func addShares(h stephost.Host, in lifecycle.Inputs, specs []host.ContainerSpec) (ids []string, err error) {
	for _, m := range sharedMounts(in.Fields) {
		if !h.Has(stephost.Shares) {
			return nil, stephost.ErrNoShares
		}
		id := in.Fields.String(m.output())
		dir, err := h.Shares().Dir(in.ID, id)
		if err != nil {
			return nil, &lifecycle.Error{Code: api.ShareUnavailable, Message: fmt.Sprintf("%s: %v", m.fields.String("share"), err)}
		}

		c := &specs[slices.IndexFunc(specs, func(c host.ContainerSpec) bool { return c.Name == m.container })]
		c.Mounts = append(c.Mounts, host.Mount{
			Source: dir, Target: m.fields.String("path"), ReadOnly: m.fields.Bool("readonly"),
			Foreign: true, NoExec: slices.Contains(m.fields.Strings("options"), "noexec"),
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
func unblockShares(h stephost.Host, in lifecycle.Inputs, spared []string) (stop func()) {
	return h.Shares().Unblock(in.ID, spared, min(in.Fields.Duration("spec.stop.grace")+sharePatience, maxSharePatience))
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
