package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// exemptFromAppArmor reports whether the privileges in a service's fields, or its `pid`, spare it the AppArmor profile.
func exemptFromAppArmor(f api.Fields, pid string) bool {
	added := f.Strings(app + "security.add")
	mounts := slices.Contains(added, "SYS_ADMIN") || slices.Contains(added, "ALL")
	return mounts || f.Bool(app+"security.privileged") || pid == "host"
}

func (s *service) isolation() {
	in := &s.in
	s.set(app+"security.add", strings.ReplaceAll(strings.ToUpper(api.List(take(&in.CapAdd)...)), "CAP_", ""))
	s.set(app+"security.drop", strings.ReplaceAll(strings.ToUpper(api.List(take(&in.CapDrop)...)), "CAP_", ""))
	s.set(app+"security.privileged", api.Bool(take(&in.Privileged)))
	s.set(app+"security.readonly", api.Bool(take(&in.ReadOnly)))
	for _, option := range take(&in.SecurityOpt) {
		switch strings.Replace(option, "=", ":", 1) {
		case "no-new-privileges", "no-new-privileges:true", "label:disable", "apparmor:docker-default", "seccomp:builtin": // the defaults
		case "no-new-privileges:false":
			s.set(app+"security.setuid", "true")
		case "seccomp:unconfined":
			s.set(app+"security.anySyscall", "true")
		case "apparmor:unconfined":
			if !exemptFromAppArmor(s.out, in.Pid) {
				s.omit("security_opt", "%s has no counterpart; only `privileged`, SYS_ADMIN and `pid: host` turn AppArmor off", option)
			}
		case "systempaths:unconfined", "writable-cgroups:true":
			s.omit("security_opt", "%s has no counterpart", option)
		default:
			s.refuse("security_opt", "%s has no counterpart; %s", option, withoutIsolation)
		}
	}
	accept(&in.Ipc, "private", "shareable") // the service that shares it gets the report
	if accept(&in.Ipc, "none") {
		s.tmpfs("/dev/shm", 0, "ro")
	}
	accept(&in.Cgroup, "private")
	accept(&in.UserNSMode, "host")
	accept(&in.Isolation, "default")
	var shared []string
	if accept(&in.NetworkMode, "host") {
		shared = append(shared, "network")
		in.Ports, in.Expose = nil, nil // Compose ignores them, too
		s.out[pod.FieldMachineNames] = "true"
	}
	if accept(&in.Pid, "host") {
		shared = append(shared, "pid")
	}
	s.set("spec.host", api.List(shared...))
	for name, value := range take(&in.Sysctls) {
		if strings.HasSuffix(name, ".disable_ipv6") && value != "0" {
			s.refuse("sysctls."+name, "pods reach each other over IPv6; %s", withoutIsolation)
			continue
		}
		s.out[api.Child("spec.sysctls", name)] = api.Str(value)
	}
	for name, entry := range s.entries("ulimits", &in.Ulimits) {
		l := *entry
		both := take(&l.Single)
		s.set(api.Child(app+"ulimits", name), api.Str(fmt.Sprintf("%d:%d", cmp.Or(take(&l.Soft), both), cmp.Or(take(&l.Hard), both))))
	}
}
