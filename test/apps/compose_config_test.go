//go:build apps

package apps

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// resolved is the part of `docker compose config` that the test needs.
type resolved struct {
	Name             string
	Services         map[string]resolvedService
	Secrets, Configs map[string]struct{ File string }
}

type resolvedService struct {
	ContainerName    string `json:"container_name"`
	Hostname         string
	Tty              bool
	StdinOpen        bool                                  `json:"stdin_open"`
	NetworkMode      string                                `json:"network_mode"`
	DependsOn        map[string]struct{ Condition string } `json:"depends_on"`
	ExtraHosts       []string                              `json:"extra_hosts"`
	Environment      map[string]*string
	Networks         map[string]*struct{ Aliases []string }
	Links, Tmpfs     []string
	CapAdd           []string `json:"cap_add"`
	Volumes          []struct{ Type, Source, Target string }
	Secrets, Configs []resolvedUse
	Scale            *int
	Deploy           struct{ Replicas *int }
	Healthcheck      struct {
		Test    []string
		Disable bool
	}
	PostStart []any `json:"post_start"`
}

type resolvedUse struct {
	Source, Target, UID, GID string
	Mode                     any
}

func (u resolvedUse) path(dir string) string {
	if path.IsAbs(u.Target) {
		return u.Target
	}
	return path.Join(dir, cmp.Or(u.Target, u.Source))
}

func (s resolvedService) replicas() int { return *cmp.Or(s.Scale, s.Deploy.Replicas, new(1)) }

// ends reports whether another service waits for the end of one.
func (r resolved) ends(service string) bool {
	for _, s := range r.Services {
		if s.DependsOn[service].Condition == "service_completed_successfully" {
			return true
		}
	}
	return false
}

// names returns the names that the services try: those that Docker gives them, and those of extra_hosts.
func (r resolved) names() (names []string) {
	for name, s := range r.Services {
		names = append(names, name, cmp.Or(s.ContainerName, r.Name+"-"+name+"-1"), s.Hostname)
		for _, n := range s.Networks {
			if n != nil {
				names = append(names, n.Aliases...)
			}
		}
		for _, link := range s.Links {
			names = append(names, link[strings.LastIndex(link, ":")+1:])
		}
		for _, entry := range s.ExtraHosts {
			if host, address, _ := strings.Cut(entry, "="); address != "host-gateway" {
				names = append(names, "?"+host)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// qualify returns a fact as a line. If a row of the guide holds only for some settings, the fact gets the name that it has there.
func (r resolved) qualify(service, fact, value string) string {
	s := r.Services[service]
	kind, subject, _ := strings.Cut(fact, " ")
	use, isMounted, hasFile := r.useAt(s, subject)
	given, isNamed := s.Environment[subject]
	added := strings.ToUpper(strings.Join(s.CapAdd, " "))

	if kind == "name" && r.areApart(service, subject) {
		return "name in another network " + subject + "\t" + strings.NewReplacer("nothing", "false", "no answer", "true").Replace(value)
	}
	if kind == "name" {
		value = strings.Replace(value, "no answer", "nothing", 1)
	}

	switch {
	case kind == "capability" && (strings.Contains(added, subject) || strings.Contains(added, "ALL")):
		fact = "added " + fact
	case kind == "variable" && isNamed && given == nil:
		fact = "variable without a value " + subject
	case kind == "name" && r.isAliasElsewhere(service, subject):
		fact = "alias in another network " + subject
	case kind == "mount" && isMounted && !hasFile:
		fact = "mount of a value " + subject
	case kind == "file" && isMounted && !hasFile && use.Mode == nil:
		mode, rest, _ := strings.Cut(value, " ")
		return "mode of a value " + subject + "\t" + mode + "\n" + fact + "\t" + rest
	case kind == "file" && isMounted && hasFile && (use.Mode != nil || use.UID+use.GID != ""):
		fact = "file with a uid, gid or mode " + subject
	case fact == "is process 1" && (s.Tty || s.StdinOpen):
		fact = "process 1 with input"
	}
	return fact + "\t" + value
}

// useAt returns the config or secret that a service has at a path, and whether that is a file of the project.
func (r resolved) useAt(s resolvedService, target string) (use resolvedUse, found, hasFile bool) {
	for _, use := range s.Secrets {
		if use.path("/run/secrets") == target {
			return use, true, r.Secrets[use.Source].File != ""
		}
	}
	for _, use := range s.Configs {
		if use.path("/") == target {
			return use, true, r.Configs[use.Source].File != ""
		}
	}
	return use, false, false
}

// areApart reports whether two services have networks, but none in common.
func (r resolved) areApart(one, other string) bool {
	own, theirs := r.Services[one].Networks, r.Services[other].Networks
	for network := range own {
		if _, isShared := theirs[network]; isShared {
			return false
		}
	}
	return len(own) > 0 && len(theirs) > 0
}

// isAliasElsewhere reports whether a service can reach the owner of an alias, but is not in the network or link that has the alias.
func (r resolved) isAliasElsewhere(service, name string) bool {
	own := r.Services[service]
	hasLink := func(s resolvedService) bool {
		return slices.ContainsFunc(s.Links, func(link string) bool { return strings.HasSuffix(link, ":"+name) })
	}

	for _, s := range r.Services {
		isReached, isAlias, isKnown := false, hasLink(s), hasLink(own)
		for network, n := range s.Networks {
			_, isShared := own.Networks[network]
			hasAlias := n != nil && slices.Contains(n.Aliases, name)
			isReached = isReached || isShared
			isAlias = isAlias || hasAlias
			isKnown = isKnown || (hasAlias && isShared)
		}
		if isAlias {
			return isReached && !isKnown
		}
	}
	return false
}
