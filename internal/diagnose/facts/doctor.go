package facts

import (
	"context"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/machine/apparmor"
	"starling.dev/starling/internal/machine/memory"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/site"
)

// Doctor finds the faults of a machine whose peer runs.
type Doctor struct {
	Kernel   *linux.Network
	Ports    *Ports
	Links    *Links
	Proxy    Proxy
	AppArmor *apparmor.Loader
}

// Findings implements server.Network.
func (d *Doctor) Findings(ctx context.Context) ([]*apiv1.Finding, error) {
	list, err := d.Kernel.Doctor(ctx, d.Ports.list())
	out := slices.Concat(d.Links.cloneFindings(), d.Links.withdrawalFindings(),
		networkFindings(list), cgroupFindings(os.DirFS(memory.CgroupRoot)))
	for _, f := range list {
		if f.Sites {
			out = append(out, checks.NoSites("its firewall drops requests to port 80 or 443", "run `peer doctor --fix`"))
			break
		}
	}

	_, sites := d.Proxy.Health()
	out = append(out, siteFindings(sites)...)
	out = append(out, appArmorFindings(d.AppArmor.Failed())...)
	return out, err
}

func networkFindings(list []linux.Finding) (out []*apiv1.Finding) {
	for _, f := range list {
		severity := finding.Warning
		if f.CutsOff {
			severity = finding.Critical
		}

		found := &apiv1.Finding{What: f.Check, Rule: f.Problem, Remedy: f.Remedy, Fix: f.Fix, Severity: severity.String()}
		if effects := effectsOf(f); effects != "" {
			found.Code, found.Figures = finding.MachineCheck, map[string]string{finding.FigureCheck: f.Check, finding.FigureExplains: effects}
			if f.Other != "" {
				found.Figures[finding.FigureOtherEnd] = f.Other
			}
		}
		out = append(out, found)
	}
	return out
}

// effectsOf returns the [finding.FigureExplains] of a fault of the network, or "".
func effectsOf(f linux.Finding) string {
	var effects []string
	cutsAll := f.CutsOff && !f.IPv4
	if f.Other != "" || cutsAll {
		effects = append(effects, finding.ExplainsHangs)
	}
	if cutsAll {
		effects = append(effects, finding.ExplainsUnanswered)
	}
	if f.Lookups {
		effects = append(effects, finding.ExplainsLookups)
	}
	return strings.Join(effects, ",")
}

// siteFindings reports a process for sites that has kept privileges, although it was permitted to change its user.
func siteFindings(r site.Report) []*apiv1.Finding {
	if r.Unconfined == "" || !permitted(unix.CAP_SETUID) {
		return nil
	}
	return []*apiv1.Finding{{
		What: "site process", Severity: finding.Notice.String(),
		Rule:   "the process that serves sites keeps privileges: " + r.Unconfined,
		Remedy: "the peer also needs CAP_SETGID and CAP_SYS_CHROOT; check its sandbox with `systemctl cat starling`",
	}}
}

// appArmorFindings reports a machine that has AppArmor but not the profile of containers, although the peer or its unit
// should have loaded it. A unit that permits CAP_SETUID also loads the profile.
func appArmorFindings(failed error) []*apiv1.Finding {
	if failed == nil || (!permitted(unix.CAP_MAC_ADMIN) && !permitted(unix.CAP_SETUID)) {
		return nil
	}
	return []*apiv1.Finding{{
		What: "AppArmor", Severity: finding.Notice.String(),
		Rule:   "new containers get no AppArmor profile: " + failed.Error(),
		Remedy: "check AppArmor with `aa-status`, and restart the peer, which loads the profile",
	}}
}

// cgroupFindings reports a kernel without the memory controller.
func cgroupFindings(root fs.FS) []*apiv1.Finding {
	if memory.HasCgroup(root) {
		return nil
	}
	return []*apiv1.Finding{{
		What: "cgroup", Rule: "the kernel's memory cgroup is off, so pods with a memory limit can't run here",
		Remedy: "remove cgroup_disable=memory from the kernel's command line (on Raspberry Pi OS, add cgroup_enable=memory to the one " +
			"line of /boot/firmware/cmdline.txt instead), and reboot",
	}}
}
