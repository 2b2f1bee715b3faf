package facts

import (
	"context"
	"io/fs"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/kernel"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/internal/claims"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/dns/standby"
	"starling.dev/starling/netstack/linux"
)

// Doctor finds the faults of a machine whose peer runs.
type Doctor struct {
	Kernel   *linux.Network
	Ports    *Ports
	Links    *Links
	Proxy    Proxy
	AppArmor *kernel.AppArmorLoader
	Names    *standby.Primary
}

func (d *Doctor) findings(ctx context.Context) ([]finding.Finding, error) {
	list, err := d.Kernel.Doctor(ctx, d.Ports.list())
	out := slices.Concat(d.Links.cloneFindings(), d.Links.withdrawalFindings(),
		list, namesFindings(d.Names.Failure()), stallFindings(), cgroupFindings(os.DirFS(kernel.CgroupRoot)))
	for _, f := range list {
		if f.DropsVisitors {
			out = append(out, finding.Finding{
				Object: sitekind.All(), Code: sitekind.SitesNotServed, Topic: "sites", Severity: finding.Warning,
				Sentence: "its firewall drops requests to port 80 or 443", Remedy: finding.Advise("Run `peer doctor --fix`."),
			})
			break
		}
	}

	_, sites := d.Proxy.Health()
	out = append(out, siteFindings(sites)...)
	return append(out, appArmorFindings(d.AppArmor.Failed())...), err
}

// namesFindings reports a name server that has no sockets.
func namesFindings(failed error) []finding.Finding {
	if failed == nil {
		return nil
	}
	return []finding.Finding{{
		Details: finding.Details{Check: "port"}, Severity: finding.Critical, Explains: finding.Failing,
		Sentence: "pods resolve no names: " + failed.Error(),
		Remedy:   finding.Advise("Another program may have the port; %s.", findHolder(claims.NamesPort)),
	}}
}

// siteFindings reports a process for sites that has kept privileges, although it was permitted to change its user.
func siteFindings(r sites.Report) []finding.Finding {
	if r.Unconfined == "" || !permitted(unix.CAP_SETUID) {
		return nil
	}
	return []finding.Finding{{
		Details: finding.Details{Check: "site process"}, Severity: finding.Notice,
		Sentence: "the process that serves sites keeps privileges: " + r.Unconfined,
		Remedy:   finding.Advise("The peer also needs CAP_SETGID and CAP_SYS_CHROOT; check its sandbox with `systemctl cat starling`."),
	}}
}

// appArmorFindings reports a machine that has AppArmor but not the profile of containers, although the peer or its unit
// should have loaded it. A unit that permits CAP_SETUID also loads the profile.
func appArmorFindings(failed error) []finding.Finding {
	if failed == nil || (!permitted(unix.CAP_MAC_ADMIN) && !permitted(unix.CAP_SETUID)) {
		return nil
	}
	return []finding.Finding{{
		Details: finding.Details{Check: "AppArmor"}, Severity: finding.Notice,
		Sentence: "new containers get no AppArmor profile: " + failed.Error(),
		Remedy:   finding.Advise("Check AppArmor with `aa-status`, and restart the peer, which loads the profile."),
	}}
}

// cgroupFindings reports a kernel without the memory controller.
func cgroupFindings(root fs.FS) []finding.Finding {
	if kernel.HasMemoryCgroup(root) {
		return nil
	}
	return []finding.Finding{{
		Details: finding.Details{Check: "cgroup"}, Severity: finding.Warning,
		Sentence: "the kernel's memory cgroup is off, so pods with a memory limit can't run here",
		Remedy: finding.Advise("Remove cgroup_disable=memory from the kernel's command line (on Raspberry Pi OS, add " +
			"cgroup_enable=memory to the one line of /boot/firmware/cmdline.txt instead), and reboot."),
	}}
}

// stallFindings reports a kernel that doesn't measure stalls.
func stallFindings() []finding.Finding {
	if kernel.MeasuresStalls() {
		return nil
	}
	return []finding.Finding{{
		Details: finding.Details{Check: "stalls", Advice: true}, Severity: finding.Notice,
		Sentence: "the kernel doesn't measure stalls, so the peer can't end one of pods that lack memory",
		Remedy:   finding.Advise("Add psi=1 to the kernel's command line, and reboot."),
	}}
}
