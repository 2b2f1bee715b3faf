package network

import (
	"starling.dev/starling/netstack/service"
)

// aliases holds the follower's state for the cluster's IPv4 aliases.
type aliases struct {
	stale  bool // the directory has changed since the kernel got them
	failed bool // the kernel refused the last update
}

// note records whether a change of the directory can concern aliases.
func (a *aliases) note(c service.Change) {
	a.stale = a.stale || hasObjects(c)
}

// hasObjects reports whether a change adds, edits or removes anything.
func hasObjects(c service.Change) bool {
	return len(c.Pods)+len(c.GonePods)+len(c.Services)+len(c.GoneServices)+len(c.Machines)+len(c.GoneMachines) > 0
}

// translate passes the aliases to the kernel.
func (f *Follower) translate() error {
	if !f.aliases.stale || f.cfg.SetAliases == nil {
		return nil
	}

	err := f.cfg.SetAliases(f.directory.Aliases(), f.roster.aliasRange)
	f.aliases.stale, f.aliases.failed = err != nil, err != nil
	return err
}

// withSeconds adds a copy of each pod that has an alias, with its second address. Policies then cover both addresses.
func withSeconds(directory *service.Directory, pods []service.Pod) []service.Pod {
	for _, p := range pods {
		p.Address = directory.Second(p)
		if p.Address.IsValid() {
			pods = append(pods, p)
		}
	}
	return pods
}
